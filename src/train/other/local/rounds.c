/* rounds.c — the outer step that ends a round of local steps.
 *
 *     a <- exchange(s_r (x - w_r))        --exchange, --compression
 *     x <- outer optimizer(x, a)          --outer
 *
 * A round is a step of a learner whose weights are x.  Attacks, compression and error
 * feedback treat its pseudo-gradient like a gradient.  --clip bounds only the gradients
 * of the local steps, since the update of a round is much longer. */

#include "train/other/local/rounds.h"

#include "base/declaration.h"
#include "comm/nodes.h"
#include "kernels/vector/arrays.h"
#include "optim/optimizer/rule.h"
#include "train/common/balance/batch_shares.h"
#include "train/common/cost.h"
#include "train/common/learner/byzantine.h"

#include <math.h>
#include <stdlib.h>
#include <string.h>

/* sgd takes the whole mean.  An optimizer with normalized steps and a small default
 * rate stands for all steps of a round: on digits, ten times that rate worked best. */
static double usual_rate(const tally_rule *rule)
{
    const tally_about *about = &rule->ops->about;
    const char *implied = tally_implied_default(about, "rate").at;

    if (tally_provides(about, NULL, "plain_sgd")) return 1;
    if (!implied) return 0.1;
    double rate = strtod(implied, NULL);
    return rate < 0.1 ? 10 * rate : rate;
}

static tally_status propose(void *context, tally_span bucket, tally_view *v)
{
    mix_rounds *r = context;

    return tally_learner_propose(&r->common, &r->sent, bucket, v);
}

tally_status mix_rounds_open(tally_mix *m, size_t size, tally_real *x, tally_real *v,
                             double *count, double rate)
{
    const tally_learner *inner = m->terms.learner;
    mix_rounds *r = m->inner = calloc(1, size);

    if (!r) return TALLY_FAIL(MEMORY, "no memory for the rounds of a mix");
    memcpy(x, inner->w, m->layout->length * sizeof *x);
    r->common = (tally_learner){.rule = &m->outer, .f = inner->f, .w = x};
    r->v = v ? v : tally_arena_allocate(&r->memory, m->layout->length, sizeof *v);
    TALLY_TRY(tally_arena_check(&r->memory, "%zu differences", m->layout->length));
    r->sync = (gradient_sync){.exchange = m->terms.exchange,
                              .buffer = r->v,
                              .produce = propose,
                              .context = r};
    r->count = count;
    r->members = m->comm->size;
    byzantine_wrap_rounds(&r->common, inner->attack);
    TALLY_TRY(tally_rule_open(&m->outer, m->terms.outer, m->layout));
    r->rate = isnan(rate) ? usual_rate(&m->outer) : rate;
    return tally_learner_prepare(&r->common, false);
}

void mix_rounds_close(tally_mix *m)
{
    mix_rounds *r = m->inner;

    if (!r) return;
    tally_sum_close(&r->sum);
    tally_rule_close(&m->outer);
    tally_arena_free(&r->memory);
    free(r->common.room);
    free(r);
}

uint64_t mix_rounds_count(const tally_mix *m)
{
    const mix_rounds *r = m->inner;

    return (uint64_t)*r->count;
}

void **mix_copy_state(tally_arena *arena, const tally_state *s)
{
    void **copy = tally_arena_allocate(arena, s->count + 1, sizeof *copy);

    for (size_t k = 0; copy && k < s->count; k++) {
        copy[k] = tally_arena_allocate(arena, s->bytes[k], 1);
        if (copy[k] && s->bytes[k]) memcpy(copy[k], s->at[k], s->bytes[k]);
    }
    return copy;
}

void mix_restore_state(void *const *copy, const tally_state *s)
{
    for (size_t k = 0; copy && k < s->count; k++)
        if (s->bytes[k]) memcpy(s->at[k], copy[k], s->bytes[k]);
}

tally_status mix_rounds_keep_fresh(tally_mix *m)
{
    mix_rounds *r = m->inner;

    r->fresh = mix_copy_state(&r->memory, &m->terms.learner->rule->state);
    return tally_arena_check(&r->memory, "a copy of the optimizer state");
}

/* later: 1 for the round that comes, 0 for the one that was sent. */
static tally_step step_of(const mix_rounds *r, uint64_t later)
{
    return (tally_step){.number = (uint64_t)*r->count + later, .rate = r->rate};
}

tally_status mix_rounds_place(mix_rounds *r, const tally_real **x)
{
    const tally_rule *outer = r->common.rule;
    tally_step t = step_of(r, 1);

    if (!r->on_device &&
        !tally_provides(&outer->ops->about, outer->options, "gradient_at_weights"))
        return tally_learner_place(&r->common, &t, x);
    *x = mix_rounds_there(r, r->common.w);
    return TALLY_OK;
}

tally_real *mix_rounds_unsent(const mix_rounds *r)
{
    const tally_exchange *x = r->sync.exchange;
    const tally_state *s = &x->state;

    for (size_t i = 0; i < s->count; i++)
        if (strcmp(s->slots[i].name, "error") == 0 &&
            s->bytes[i] == x->layout->length * sizeof(tally_real))
            return s->at[i];
    return NULL;
}

double mix_inverse_share(const tally_mix *m)
{
    const batch_shares *shares = m->terms.learner->shares;
    const int members = m->group ? m->group->size : 1, first = m->comm->rank * members;
    uint64_t own = 0;

    if (!shares) return m->comm->size;
    for (int p = first; p < first + members; p++)
        own += shares->counts[tally_nodes_rank_at(m->terms.learner->rank_order, p)];
    return (double)shares->samples.total / (double)own;
}

tally_status mix_rounds_send(mix_rounds *r, double share)
{
    tally_real *v;

    r->sent = step_of(r, 1);
    r->sent.share = share;
    ++*r->count;
    if (r->on_device) return device_rounds_send(r->on_device, r->sent.number, share);
    TALLY_TRY(gradient_sync_begin(&r->sync, r->sent.number - 1, r->rate, &v));
    for (size_t i = 0; i < r->common.f->layout.length; i++)
        v[i] = r->v[i] * (tally_real)share;
    TALLY_TRY(tally_learner_submit(&r->common, &r->sent, v));
    return gradient_sync_ready(&r->sync, 0);
}

void mix_rounds_remove_copies(mix_rounds *r, tally_span s)
{
    const int copies = r->sync.exchange->comm->size / r->members;

    if (copies > 1)
        tally_vector_scale(1 / (tally_real)copies, r->v + s.first, s.count,
                           r->v + s.first);
}

tally_status mix_rounds_receive(mix_rounds *r)
{
    const bool is_pending = mix_rounds_is_in_flight(r);

    if (r->on_device) return device_rounds_receive(r->on_device);
    TALLY_TRY(gradient_sync_finish_into(&r->sync, r->v));
    if (is_pending)
        mix_rounds_remove_copies(r, (tally_span){0, r->sync.exchange->layout->length});
    return TALLY_OK;
}

tally_status mix_rounds_apply(mix_rounds *r)
{
    tally_step t = step_of(r, 0);

    if (r->on_device) return device_rounds_apply(r->on_device);
    r->common.g = r->v;
    return tally_learner_apply(&r->common, &t,
                               (tally_span){0, r->sync.exchange->layout->length},
                               (tally_view){.values = r->v});
}

/* Fragments that are in flight together also wait together, but share the links. */
tally_status mix_rounds_cost(const cost_job *job, round_schedule schedule,
                             step_cost *cost)
{
    enum { ROUND_PASSES = 4 }; /* over the weights, to send and merge a round */

    const double fragments = (double)schedule.fragments;
    const double in_flight =
        fmax(ceil(schedule.overlap * fragments / schedule.steps), 1);
    exchange_cost all, one;

    TALLY_TRY(cost_of_exchange(job, 1, &all));
    TALLY_TRY(cost_of_exchange(job, schedule.fragments, &one));
    const double waiting = fmax(one.transfer.seconds - schedule.overlap * job->compute,
                                cost_host_seconds(job, one.transfer));
    const tally_transfer updates = {
        fmax(waiting * fragments / in_flight,
             all.transfer.seconds - schedule.steps * job->compute),
        one.transfer.bytes * fragments, one.transfer.local * fragments,
        one.transfer.messages * fragments};
    const tally_transfer state =
        tally_transfer_scale(cost_of_vector_sum(job), schedule.vector_sums);

    cost->work = cost_of_coding(job, &all, ROUND_PASSES) / schedule.steps;
    cost->exchange =
        tally_transfer_scale(tally_transfer_add(updates, state), 1 / schedule.steps);
    cost->control = tally_transfer_scale(step_agreement_cost(&job->network, waiting),
                                         1 / schedule.agreement_steps);
    return TALLY_OK;
}
