/* outer.c — local SGD: local steps, then one step of an outer optimizer.
 *
 *     x is the same on all ranks;  s_r: rank r's fraction of the round's samples
 *     for each round:
 *         w_r <- x, then H steps of --optimizer on rank r's own gradients
 *         a   <- exchange(s_r (x - w_r))                       --exchange, --compression
 *         x   <- outer optimizer(x, a)                         --outer
 *
 *     --outer sgd, rate 1        the mean of the weights: local SGD; Stich 2018,
 *                                arXiv:1805.09767
 *     momentum, nesterov         SlowMo, Wang, Tantia, Ballas, Rabbat 2019,
 *                                arXiv:1910.00643; DiLoCo, Douillard et al. 2023,
 *                                arXiv:2311.08105
 *     adam and its kin           FedOpt, Reddi et al. 2020, arXiv:2003.00295
 *
 * With delay=1 a round is communicated during the next one, so x is one round old when
 * it arrives.  A rank is pulled by its distance from x at that time, at `ended`:
 *
 *     d_r <- start_r - w_r;  x <- x moved by the a of the round before
 *     start_r <- w_r <- w_r + pull (x - e_r / s_r - ended_r);  send s_r d_r
 *
 * e_r is the compressor's residual: a rank keeps what it has not sent yet.  After Wang,
 * Liang, Joshi, Overlap Local-SGD, 2020, arXiv:2002.09539.  Continuing from x - d_r
 * instead would undo corrections that local steps have already made, and ranks would
 * oscillate along directions of high curvature.  The last step of a run ends a round
 * without delay, so all ranks end with the same weights.  With last=average it takes x <- x - a: no
 * later round would correct an overshoot of the outer momentum.
 *
 * State: x and that of the outer optimizer; with delay=1 also start, the last pull, and
 * a result that has arrived. */

#include "tally/collective.h"

#include "base/declaration.h"
#include "comm/collective/sum.h"
#include "comm/tags.h"
#include "train/common/cost.h"
#include "train/other/local/mix.h"
#include "train/other/local/rounds.h"

#include <string.h>

typedef struct outer {
    uint64_t every, start, growth;
    double rate, pull;
    int state, last;
    uint64_t delay;
} outer;

enum { KEEP, AVERAGE, RESET };

enum { LAST_OUTER, LAST_AVERAGE };

static const tally_option options[] = {
    TALLY_OPTION(COUNT, outer, every, "8", "[1, 1e9]", "local steps per round"),
    TALLY_OPTION(COUNT, outer, start, "0", NULL,
                 "initial steps that each end with averaging (post-local SGD)"),
    TALLY_OPTION(COUNT, outer, growth, "0", "[0, 1e6]",
                 "steps by which each round is longer than the previous one"),
    TALLY_OPTION(REAL, outer, rate, NULL, "(0, inf)",
                 "learning rate of the outer optimizer; default: 1 for sgd, else "
                 "one that suits it"),
    TALLY_OPTION(CHOICE, outer, state, "keep", "keep|average|reset",
                 "what happens to the inner optimizer's momentum after a round"),
    TALLY_OPTION(COUNT, outer, delay, "0", "[0, 1]",
                 "rounds by which the average is delayed, so that communication "
                 "overlaps computation"),
    TALLY_OPTION(REAL, outer, pull, "0.5", "(0, 1)",
                 "with delay: fraction of its distance to the average by which a "
                 "rank moves"),
    TALLY_OPTION(
        CHOICE, outer, last, "outer", "outer|average",
        "the run's last round: a step of the outer optimizer, or the plain average"),
    TALLY_END,
};

enum { COMMON, START, AGREED, ROUNDS, ALL, MINE, RECEIVED, PULLED };

static const tally_slot slots[] = {
    {"common", TALLY_SHARED,  TALLY_EACH_WEIGHT},
    {"start",  TALLY_PRIVATE, TALLY_OWN_LENGTH },
    {"agreed", TALLY_SHARED,  TALLY_OWN_LENGTH },
    {"rounds", TALLY_SHARED,  TALLY_ONCE       }, /* that were sent */
    {"all",    TALLY_SHARED,  TALLY_ONCE       }, /* samples since then */
    {"mine",   TALLY_PRIVATE, TALLY_ONCE       },
    {"heard",  TALLY_SHARED,  TALLY_ONCE       }, /* 1: `agreed` is still to be applied */
    {"pulled", TALLY_PRIVATE,
     TALLY_OWN_LENGTH                          }, /* start less where the round before ended */
    TALLY_END
};

static double *number(const tally_mix *m, int slot)
{
    return m->state.at[slot];
}

/* ---- when a round ends ---- */

static bool meets(const tally_mix *m, uint64_t step)
{
    const outer *o = m->options;
    uint64_t length = o->every;

    if (step <= o->start || step == m->terms.steps) return true;
    step -= o->start;
    if (!o->growth) return step % length == 0;
    for (; step > length; length += o->growth)
        step -= length;
    return step == length;
}

static bool differs(const tally_mix *m, uint64_t step)
{
    const outer *o = m->options;

    return o->delay ? step != m->terms.steps : !meets(m, step);
}

/* ---- the result of a round ---- */

/* All of what was done since the last one is one gradient. */
static tally_status send(tally_mix *m)
{
    double all = *number(m, ALL), share = all > 0 ? *number(m, MINE) / all : 0;

    *number(m, ALL) = *number(m, MINE) = 0;
    return mix_rounds_send(m->inner, share);
}

static tally_status receive(tally_mix *m)
{
    mix_rounds *r = m->inner;

    if (mix_rounds_is_in_flight(r)) *number(m, RECEIVED) = 1;
    return mix_rounds_receive(r);
}

/* x <- x moved by what was agreed on, once. */
static tally_status move(tally_mix *m)
{
    TALLY_TRY(receive(m));
    if (*number(m, RECEIVED) < 1) return TALLY_OK;
    *number(m, RECEIVED) = 0;
    return mix_rounds_apply(m->inner);
}

/* ---- the inner optimizer ---- */

static tally_status settle_state(tally_mix *m)
{
    const tally_state *inner = &m->terms.learner->rule->state;
    int what = ((const outer *)m->options)->state;
    mix_rounds *r = m->inner;
    const tally_real scale = (tally_real)mix_inverse_share(m);

    mix_restore_state(r->fresh, inner); /* nothing, unless it was kept */
    for (size_t k = 0; what == AVERAGE && k < inner->count; k++) {
        tally_real *v = inner->at[k];
        size_t n = m->layout->length;

        if (inner->slots[k].extent != TALLY_EACH_WEIGHT) continue;
        for (size_t i = 0; i < n; i++)
            v[i] /= scale;
        TALLY_TRY(tally_sum_run(&r->sum, v, n));
    }
    return TALLY_OK;
}

/* ---- a round ends ---- */

/* x is as old as the end of the round before, and is compared with that. */
static tally_status end_late(tally_mix *m, tally_real *w)
{
    mix_rounds *r = m->inner;
    const tally_real scale = (tally_real)mix_inverse_share(m), *unsent, *x;
    const tally_real pull = (tally_real)((const outer *)m->options)->pull;
    tally_real *start = m->state.at[START], *pulled = m->state.at[PULLED];

    TALLY_TRY(move(m));
    TALLY_TRY(mix_rounds_place(r, &x));
    unsent = mix_rounds_unsent(r);
    for (size_t i = 0; i < m->layout->length; i++) {
        tally_real ended = start[i] - pulled[i];

        r->v[i] = start[i] - w[i];
        pulled[i] = pull * (x[i] - (unsent ? scale * unsent[i] : 0) - ended);
        start[i] = w[i] += pulled[i];
    }
    return send(m);
}

static tally_status move_to_average(tally_mix *m, const tally_real **x)
{
    mix_rounds *r = m->inner;

    TALLY_TRY(mix_rounds_receive(r));
    for (size_t i = 0; i < m->layout->length; i++)
        r->common.w[i] = (*x)[i] - r->v[i];
    *x = r->common.w;
    return TALLY_OK;
}

static tally_status end_now(tally_mix *m, bool is_last, tally_real *w)
{
    mix_rounds *r = m->inner;
    const outer *o = m->options;
    const tally_span all = {0, m->layout->length};
    device *d = mix_rounds_device(r);
    const tally_real *x, *from;

    w = mix_rounds_weights(r, w);
    TALLY_TRY(move(m)); /* with delay alone there is something */
    TALLY_TRY(mix_rounds_place(r, &x));
    from = o->delay ? m->state.at[START] : x;
    TALLY_TRY(device_add(d, all, from, -1, w, mix_rounds_there(r, r->v)));
    TALLY_TRY(send(m));
    if (is_last && o->last == LAST_AVERAGE) {
        TALLY_TRY(move_to_average(m, &x));
    } else {
        TALLY_TRY(move(m));
        TALLY_TRY(mix_rounds_place(r, &x));
    }
    TALLY_TRY(device_copy(d, DEVICE_WITHIN, w, x, all.count * sizeof *w));
    if (!o->delay) return TALLY_OK;
    memcpy(m->state.at[START], x, m->layout->length * sizeof *w);
    memset(m->state.at[PULLED], 0, m->layout->length * sizeof *w);
    return TALLY_OK;
}

static tally_status mix(tally_mix *m, uint64_t step, tally_real *w)
{
    const outer *o = m->options;
    const bool is_last = step == m->terms.steps;

    *number(m, ALL) += m->all;
    *number(m, MINE) += m->mine;
    if (!meets(m, step)) return TALLY_OK;
    TALLY_TRY(o->delay && !is_last ? end_late(m, w) : end_now(m, is_last, w));
    return settle_state(m);
}

/* ---- opening ---- */

static tally_status open(tally_mix *m)
{
    const tally_learner *inner = m->terms.learner;
    size_t length = m->layout->length;
    const outer *o = m->options;

    if (o->delay) {
        TALLY_TRY(tally_state_resize(&m->state, START, length));
        TALLY_TRY(tally_state_resize(&m->state, PULLED, length));
        TALLY_TRY(tally_state_resize(&m->state, AGREED, length));
        memcpy(m->state.at[START], inner->w, length * sizeof *inner->w);
    }
    TALLY_TRY(mix_rounds_open(m, sizeof(mix_rounds), m->state.at[COMMON],
                              o->delay ? m->state.at[AGREED] : NULL, number(m, ROUNDS),
                              o->rate));
    if (o->state == RESET) return mix_rounds_keep_fresh(m);
    if (o->state != AVERAGE) return TALLY_OK;
    return tally_sum_open(&((mix_rounds *)m->inner)->sum, m->comm, TALLY_MIX,
                          MIX_NUMBER, TALLY_SUM_AUTO, length);
}

/* The ranks' shares of the current round must add up to 1. */
tally_status mix_recover_outer(tally_mix *m, bool has_state)
{
    *number(m, MINE) = *number(m, ALL) / m->comm->size;
    if (!has_state && m->state.bytes[START])
        memcpy(m->state.at[START], m->terms.learner->w, m->state.bytes[START]);
    return TALLY_OK;
}

static double count_state_vectors(const char *optimizer)
{
    const tally_about *about = tally_spec_member(&tally_rule_family, optimizer);
    double count = 0;

    for (const tally_slot *s = about->slots; s && s->name; s++)
        count += s->extent == TALLY_EACH_WEIGHT;
    return count;
}

tally_status mix_cost_outer(const void *chosen, const cost_job *job, step_cost *cost)
{
    const outer *o = chosen;
    const round_schedule schedule = {
        .steps = (double)o->every,
        .fragments = 1,
        .overlap = (double)(o->delay * o->every),
        .agreement_steps = (double)o->every,
        .vector_sums =
            o->state == AVERAGE ? count_state_vectors(job->options->rule) : 0};

    if (o->start || o->growth)
        return TALLY_FAIL(UNSUPPORTED,
                          "--mix.%s has no cost model: the rounds differ in length",
                          o->start ? "start" : "growth");
    return mix_rounds_cost(job, schedule, cost);
}

static const char declaration[] =
    "reads groups\n"
    "provides averaged_rounds mix_ends_round\n"
    "if last=average " MIX_NEEDS_PLAIN_MEAN "if delay=1 uses pull";

const tally_mix_ops tally_mix_outer = {
    .about = {.name = "outer",
              .brief =
                  "local SGD: local steps, then a step of the --outer optimizer on "
                  "their average", //
              .paper = "Stich 2018, arXiv:1805.09767",
              .options = options,
              .options_size = sizeof(outer),
              .slots = slots,
              .brings = declaration},
    .open = open,
    .mix = mix,
    .differs = differs,
    .close = mix_rounds_close,
    .apart = true,
    .meets = meets,
    .pause = receive,
    .rounds = mix_rounds_count,
};
