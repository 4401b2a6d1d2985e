/* mix.c — the family of mixes. */

#include "train/other/local/mix.h"

#include "tally/exchange.h"

#include "base/declaration.h"
#include "comm/comm.h"
#include "train/common/cost.h"
#include "train/common/learner/byzantine.h"

#include <stdlib.h>
#include <string.h>

static const tally_about *const members[] = {
#define MIX(name) &tally_mix_##name.about,
#include "train/other/local/list.def"
#undef MIX
    NULL};

const tally_family tally_mix_family = {
    .name = "mix",
    .flag = "--mix",
    .brief = "model averaging: local SGD, gossip or federated learning",
    .members = members,
};

tally_status tally_register_mix(const tally_mix_ops *ops)
{
    if (!ops->mix)
        return TALLY_FAIL(OPTION, "mix %s has no `mix` callback", ops->about.name);
    return tally_family_register(&tally_mix_family, &ops->about);
}

/* The weights and the optimizer state follow one rank's gradients, so a checkpoint
 * holds those of every rank. */
static tally_status make_state_private(tally_mix *m)
{
    static const tally_slot weights[] = {
        {"weights", TALLY_PRIVATE, TALLY_EACH_WEIGHT},
        TALLY_END
    };
    tally_learner *l = m->terms.learner;
    tally_state *rule = &l->rule->state;

    if (m->ops->rounds) byzantine_defer(l);
    l->alone = true;
    m->slots = calloc(rule->count + 1, sizeof *m->slots);
    m->own = (tally_state){.slots = weights,
                           .at = calloc(1, sizeof *m->own.at),
                           .bytes = calloc(1, sizeof *m->own.bytes)};
    if (!m->slots || !m->own.at || !m->own.bytes)
        return TALLY_FAIL(MEMORY, "no memory for the slots of a mix");
    m->own.count = 1;
    m->own.at[0] = l->w;
    m->own.bytes[0] = m->layout->length * sizeof *l->w;
    for (size_t i = 0; i < rule->count; i++) {
        m->slots[i] = rule->slots[i];
        m->slots[i].sharing = TALLY_PRIVATE;
    }
    rule->slots = m->slots;
    return TALLY_OK;
}

/* The previous weights if the optimizer's momentum is the difference to them (heavy
 * ball); else NULL. */
static tally_real *previous_weights(const tally_mix *m)
{
    if (!m->ops->apart) return NULL;
    const tally_rule *r = m->terms.learner->rule;
    bool displaces =
        tally_provides(&r->ops->about, r->options, "displacement_momentum");

    return displaces ? r->state.at[0] : NULL;
}

tally_status tally_mix_open_in(tally_mix *m, const char *spec,
                               const tally_mix_terms *terms)
{
    const tally_about *about;

    *m = (tally_mix){.comm = terms->comm, .layout = terms->layout, .terms = *terms};
    TALLY_TRY(tally_family_open(&tally_mix_family, spec, &about, &m->options));
    m->ops = (const tally_mix_ops *)about;
    TALLY_TRY(tally_state_open(&m->state, about->slots, m->layout));
    if (m->ops->apart && !terms->learner)
        return TALLY_FAIL(
            OPTION,
            "mix %s takes local steps, so it can be opened only as part of a "
            "run",
            about->name);
    if (m->ops->apart) TALLY_TRY(make_state_private(m));
    if (m->ops->open) TALLY_TRY(m->ops->open(m));
    tally_real *previous = previous_weights(m); /* a rank may be idle in step 1 */
    if (previous)
        memcpy(previous, m->terms.learner->w, m->layout->length * sizeof *previous);
    return TALLY_OK;
}

void tally_mix_close(tally_mix *m)
{
    if (m->ops && m->ops->close) m->ops->close(m);
    if (m->group) tally_comm_close(m->group);
    if (m->across) tally_comm_close(m->across);
    m->group = m->across = NULL;
    if (!m->ops) return;
    tally_state_close(&m->state);
    free(m->own.at); /* what it holds is the learner's */
    free(m->own.bytes);
    free(m->slots);
    tally_options_close(&m->ops->about, m->options);
    *m = (tally_mix){0};
}

bool tally_mix_apart(const tally_mix *m)
{
    return m->ops && m->ops->apart;
}

/* How far a mix moves the weights is no momentum.  So previous weights move along: during
 * the mix they are an offset from w, which can be averaged or reset like any momentum. */
tally_status tally_mix_weights(tally_mix *m, uint64_t step, tally_real *w)
{
    if (!m->ops->mix) return TALLY_OK;
    tally_real *previous = previous_weights(m);
    const size_t n = previous ? m->layout->length : 0;

    for (size_t i = 0; i < n; i++)
        previous[i] -= w[i];
    tally_status status = m->ops->mix(m, step, w);
    for (size_t i = 0; i < n; i++)
        previous[i] += w[i];
    return status;
}

bool tally_mix_differs(const tally_mix *m, uint64_t step)
{
    return m->ops && m->ops->differs && m->ops->differs(m, step);
}

tally_status tally_mix_pause(tally_mix *m)
{
    return tally_mix_apart(m) && m->ops->pause ? m->ops->pause(m) : TALLY_OK;
}

uint64_t tally_mix_rounds(const tally_mix *m, uint64_t step)
{
    if (!tally_mix_apart(m)) return step;
    return m->ops->rounds ? m->ops->rounds(m) : 0;
}

tally_real *tally_mix_common(const tally_mix *m)
{
    return m->ops && m->ops->common ? m->ops->common(m) : NULL;
}

tally_status tally_mix_owners(const char *spec, uint64_t *owners)
{
    const tally_about *about;
    void *options;

    *owners = 0;
    TALLY_TRY(tally_family_open(&tally_mix_family, spec, &about, &options));
    const tally_mix_ops *ops = (const void *)about;
    if (ops->owners) *owners = ops->owners(options);
    tally_options_close(about, options);
    return TALLY_OK;
}

static mix_recovery *recovery_of(const tally_mix_ops *ops)
{
#define MIX(name)                                                                      \
    if (ops == &tally_mix_##name) return mix_recover_##name;
#include "train/other/local/list.def"
#undef MIX
    return NULL;
}

bool tally_mix_is_recoverable(const tally_mix *m)
{
    return recovery_of(m->ops) != NULL;
}

/* The ranks of a group take each step together, so they need the same state. */
static tally_status unify_group(tally_mix *m)
{
    const tally_state *states[] = {&m->own, &m->terms.learner->rule->state, &m->state,
                                   &m->outer.state, &m->terms.exchange->state};

    for (size_t i = 0; i < sizeof states / sizeof(const tally_state *); i++)
        for (size_t k = 0; k < states[i]->count; k++)
            if (states[i]->slots[k].sharing == TALLY_PRIVATE && states[i]->bytes[k])
                TALLY_TRY(
                    comm_broadcast(m->group, 0, states[i]->at[k], states[i]->bytes[k]));
    return TALLY_OK;
}

tally_status tally_mix_recover(tally_mix *m, bool has_state)
{
    if (!tally_mix_apart(m)) return TALLY_OK;
    mix_recovery *recover = recovery_of(m->ops);
    tally_real *previous = previous_weights(m);

    if (previous && !has_state)
        memcpy(previous, m->terms.learner->w, m->layout->length * sizeof *previous);
    if (recover) TALLY_TRY(recover(m, has_state));
    return m->group ? unify_group(m) : TALLY_OK;
}

tally_real *tally_mix_shared_weights(const tally_mix *m)
{
    for (size_t k = 0; tally_mix_apart(m) && k < m->state.count; k++)
        if (strcmp(m->state.slots[k].name, "common") == 0) return m->state.at[k];
    return NULL;
}

tally_status tally_mix_restart(tally_mix *m)
{
    tally_real *shared = tally_mix_shared_weights(m);

    if (shared) memcpy(shared, m->terms.learner->w, m->layout->length * sizeof *shared);
    return tally_mix_recover(m, false);
}

static cost_function *cost_function_of(const tally_about *about)
{
#define MIX(name)                                                                      \
    if (about == &tally_mix_##name.about) return mix_cost_##name;
#include "train/other/local/list.def"
#undef MIX
    return NULL;
}

tally_status cost_of_mix(const cost_job *job, step_cost *cost)
{
    return cost_of_member(cost_function_of, &tally_mix_family, job->options->mix, job,
                          cost);
}
