/* streaming.c — Streaming DiLoCo: local SGD whose fragments are averaged in turn, while the
 * ranks keep computing.
 *
 *     x is the same on all ranks;  fragment p of P has the offset t_p = ceil((p + 1) H / P)
 *     after step t, on the weights of fragment p:
 *         if t = t_p (mod H)          start  a <- exchange(s_r (y_r - w_r))
 *         if t = t_p + tau (mod H)    x <- outer optimizer(x, a), then
 *             merge=blend             w_r <- y_r + alpha (w_r - y_r)
 *             merge=carry             w_r <- y_r + (w_r - w_r at the start of the exchange)
 *
 * Douillard et al., Streaming DiLoCo with Overlapping Communication, 2025, arXiv:2501.18512,
 * Algorithm 2, which has y_r = x and blends.  To carry keeps all that the tau steps have learned.
 * s_r is rank r's fraction of the samples since the fragment was last sent.
 *
 *     y_r = x - residual e_r
 *
 * is where a rank continues, e_r being the part of its updates that error feedback has not sent
 * yet; in an exchange of two levels, the mean of that over its host.
 * With P = 1, tau = 0, merge=carry, residual=0 and the compressor chunk_topk this is
 * SparseLoCo: Sarfi et al. 2025, arXiv:2508.15706.
 *
 * The last round of a run sends all fragments at its end, so that all ranks end with x.  With
 * last=flush it also sends all that error feedback holds, densely, and takes no outer step:
 *
 *     x <- x - sum over r of s_r (y_r - w_r + e_r)                 flush.c
 *
 * State: x and that of the outer optimizer; with tau > 0 the results that have arrived, and for
 * merge=carry the weights that were sent. */

#include "base/scalar.h"
#include "parallel/exchange/levels.h"
#include "train/common/cost.h"
#include "train/common/learner/byzantine.h"
#include "train/other/local/flush.h"
#include "train/other/local/fragments.h"
#include "train/other/local/mix.h"

#include <math.h>
#include <string.h>

typedef struct streaming {
    uint64_t every, fragments, overlap;
    double rate, alpha, residual;
    int merge, last;
} streaming;

enum { BLEND, CARRY };

enum { LAST_OUTER, LAST_FLUSH };

enum {
    MAX_FRAGMENTS = 256,
    AGREEMENT_STEPS = 30 /* at least, between two agreements on the status */
};

static const tally_option options[] = {
    TALLY_OPTION(COUNT, streaming, every, "30", "[1, 1e6]", "local steps per round"),
    TALLY_OPTION(COUNT, streaming, fragments, "3", "[1, 256]",
                 "parts of the weights that are sent in turn, evenly over a round"),
    TALLY_OPTION(COUNT, streaming, overlap, "1", "[0, 1e6]",
                 "steps that are computed while a fragment is sent; at most a round"),
    TALLY_OPTION(REAL, streaming, rate, NULL, "(0, inf)",
                 "learning rate of the outer optimizer; default: 1 for sgd, else "
                 "one that suits it"),
    TALLY_OPTION(CHOICE, streaming, merge, "blend", "blend|carry",
                 "interpolate between the result and the local weights, or add the "
                 "overlapped steps to the result"),
    TALLY_OPTION(REAL, streaming, alpha, "0.5", "[0, 1)",
                 "with merge=blend: the weight of the local weights"),
    TALLY_OPTION(REAL, streaming, residual, "1", "[0, 1]",
                 "with error feedback: fraction of its unsent updates that a rank "
                 "keeps in its weights"),
    TALLY_OPTION(
        CHOICE, streaming, last, "outer", "outer|flush",
        "the run's last round: like the others, or the average of all unsent updates in 4 bits"),
    TALLY_END,
};

enum { COMMON, AGREED, SENT, FRAGMENTS, ROUNDS };

static const tally_slot slots[] = {
    {"common",    TALLY_SHARED,  TALLY_EACH_WEIGHT},
    {"agreed",    TALLY_SHARED,  TALLY_OWN_LENGTH },
    {"sent",      TALLY_PRIVATE, TALLY_OWN_LENGTH },
    {"fragments", TALLY_PRIVATE, TALLY_OWN_LENGTH },
    {"rounds",    TALLY_SHARED,  TALLY_ONCE       }, /* of which all fragments were sent */
    TALLY_END
};

/* An element of the slot "fragments". */
typedef struct fragment_state {
    tally_real mine, all; /* samples since it was sent */
    tally_real round;     /* in which it was sent; 0: its result has been merged */
    tally_real age;       /* steps since then */
} fragment_state;

/* m->inner. */
typedef struct stream {
    mix_rounds rounds;
    bool in_flight[MAX_FRAGMENTS];
    bool started; /* this process has taken a step */
} stream;

static size_t fragment_count(const tally_mix *m)
{
    return (size_t)((const streaming *)m->options)->fragments;
}

static mix_fragment fragment(const tally_mix *m, size_t p)
{
    return (mix_fragment){m->inner, p, fragment_count(m)};
}

static fragment_state *state_of(const tally_mix *m, size_t p)
{
    return (fragment_state *)m->state.at[FRAGMENTS] + p;
}

/* ---- y_r ---- */

/* The exchange keeps e_r times the rank's share and the outer learning rate. */
static tally_status find_anchor(const tally_mix *m, round_anchor *y)
{
    const streaming *o = m->options;
    mix_rounds *r = m->inner;

    y->unsent = o->residual > 0 ? mix_rounds_there(r, mix_rounds_unsent(r)) : NULL;
    y->factor = (tally_real)(o->residual * mix_inverse_share(m) / r->rate);
    return mix_rounds_place(r, &y->x);
}

/* The weights that were sent, or NULL. */
static tally_real *sent_of(const tally_mix *m)
{
    return m->state.bytes[SENT] ? mix_rounds_there(m->inner, m->state.at[SENT]) : NULL;
}

/* ---- one fragment ---- */

/* The ranks have not agreed on this step.  One that has diverged sends zeros and keeps its
 * weights that are not finite, which the next agreement reports. */
static tally_status send(tally_mix *m, size_t p, const tally_real *w)
{
    stream *s = m->inner;
    fragment_state *f = state_of(m, p);
    const double share = f->all > 0 ? (double)f->mine / (double)f->all : 0;
    const uint64_t round = mix_rounds_count(m) + 1;
    round_change_arguments a = {.w = w,
                                .change = mix_rounds_there(&s->rounds, s->rounds.v),
                                .sent = sent_of(m)};

    TALLY_TRY(find_anchor(m, &a.y));
    for (size_t k = 0; mix_fragment_next(fragment(m, p), &k, &a.span);)
        TALLY_TRY(device_run(mix_rounds_device(&s->rounds), KERNEL_round_change, &a,
                             device_items(a.span)));
    *f = (fragment_state){.round = (tally_real)round};
    s->in_flight[p] = true;
    if (p + 1 == fragment_count(m)) *s->rounds.count += 1;
    return mix_fragment_send(fragment(m, p), round, share);
}

static tally_status receive(tally_mix *m, size_t p)
{
    stream *s = m->inner;

    if (!s->in_flight[p]) return TALLY_OK;
    s->in_flight[p] = false;
    return mix_fragment_receive(fragment(m, p));
}

/* Does nothing unless the fragment was sent and has not been merged. */
static tally_status merge(tally_mix *m, size_t p, tally_real *w)
{
    const streaming *o = m->options;
    round_merge_arguments a = {.w = w,
                               .sent = sent_of(m),
                               .alpha = o->merge == BLEND ? (tally_real)o->alpha : 0};
    fragment_state *f = state_of(m, p);

    if (f->round < 1) return TALLY_OK;
    TALLY_TRY(receive(m, p));
    TALLY_TRY(mix_fragment_apply(fragment(m, p), (uint64_t)f->round));
    f->round = 0;
    TALLY_TRY(find_anchor(m, &a.y));
    for (size_t k = 0; mix_fragment_next(fragment(m, p), &k, &a.span);)
        TALLY_TRY(device_run(mix_rounds_device(m->inner), KERNEL_round_merge, &a,
                             device_items(a.span)));
    return TALLY_OK;
}

/* ---- the schedule ---- */

static bool differs(const tally_mix *m, uint64_t step)
{
    return step != m->terms.steps;
}

/* An agreement costs a message's latency, which nothing overlaps. */
static bool meets(const tally_mix *m, uint64_t step)
{
    const size_t every = (size_t)((const streaming *)m->options)->every;

    return step % tally_round_up(AGREEMENT_STEPS, every) == 0 || !differs(m, step);
}

static bool is_due(const tally_mix *m, size_t p, uint64_t step)
{
    const streaming *o = m->options;
    const uint64_t offset = ((p + 1) * o->every + o->fragments - 1) / o->fragments;
    const bool last_round = (step - 1) / o->every == (m->terms.steps - 1) / o->every;

    return (step - 1) % o->every + 1 == offset && !last_round;
}

/* A rank that has diverged keeps that, as in send. */
static tally_status flush(tally_mix *m, tally_real *w)
{
    mix_rounds *r = m->inner;
    const tally_exchange *x = m->terms.exchange;
    tally_real *unsent = mix_rounds_unsent(r);
    const fragment_state *f = state_of(m, 0);
    const tally_real share = f->all > 0 ? f->mine / f->all : 0;
    const size_t length = m->layout->length;
    round_anchor y;

    TALLY_TRY(find_anchor(m, &y));
    for (size_t i = 0; i < length; i++) {
        const tally_real owed = share * (round_anchor_at(y, i) - w[i]) +
                                (unsent ? unsent[i] / (tally_real)r->rate : 0);

        r->v[i] = isfinite(owed) ? owed : 0;
    }
    TALLY_TRY(byzantine_falsify(&r->common, (uint64_t)*r->count, r->v));
    TALLY_TRY(mix_flush_sum(
        x->comm, x->comm != m->comm || exchange_compresses_host_sums(x), r->v, length));
    mix_rounds_remove_copies(r, (tally_span){0, length});
    for (size_t i = 0; i < length; i++) {
        r->common.w[i] = y.x[i] - r->v[i];
        if (isfinite(w[i])) w[i] = r->common.w[i];
    }
    if (unsent) memset(unsent, 0, length * sizeof *unsent);
    memset(m->state.at[FRAGMENTS], 0, m->state.bytes[FRAGMENTS]);
    return TALLY_OK;
}

static tally_status end_run(tally_mix *m, tally_real *w)
{
    const tally_real *x;

    for (size_t p = 0; p < fragment_count(m); p++)
        TALLY_TRY(merge(m, p, w));
    if (((const streaming *)m->options)->last == LAST_FLUSH) return flush(m, w);
    for (size_t p = 0; p < fragment_count(m); p++)
        TALLY_TRY(send(m, p, w));
    for (size_t p = 0; p < fragment_count(m); p++)
        TALLY_TRY(merge(m, p, w));
    TALLY_TRY(mix_rounds_place(m->inner, &x));
    memcpy(w, x, m->layout->length * sizeof *w);
    return TALLY_OK;
}

/* The ledger predicts whole rounds, but a run may resume after some fragments of one. */
static void note_first_step(tally_mix *m, uint64_t step)
{
    const streaming *o = m->options;
    tally_exchange *x = m->terms.exchange;
    stream *s = m->inner;

    if (!s->started && o->fragments > 1 && (step - 1) % o->every != 0 &&
        x->certainty == TALLY_EXACT)
        x->certainty = TALLY_AT_MOST;
    s->started = true;
}

static tally_status mix(tally_mix *m, uint64_t step, tally_real *w)
{
    const streaming *o = m->options;

    w = mix_rounds_weights(m->inner, w);
    note_first_step(m, step);
    for (size_t p = 0; p < fragment_count(m); p++) {
        fragment_state *f = state_of(m, p);

        f->mine += (tally_real)m->mine;
        f->all += (tally_real)m->all;
        f->age += 1;
    }
    if (!differs(m, step)) return end_run(m, w);
    for (size_t p = 0; p < fragment_count(m); p++) {
        if (!is_due(m, p, step)) continue;
        TALLY_TRY(merge(m, p, w)); /* with tau = H */
        TALLY_TRY(send(m, p, w));
    }
    for (size_t p = 0; p < fragment_count(m); p++)
        if (state_of(m, p)->age >= (tally_real)o->overlap) TALLY_TRY(merge(m, p, w));
    return TALLY_OK;
}

static tally_status receive_all(tally_mix *m)
{
    for (size_t p = 0; p < fragment_count(m); p++)
        TALLY_TRY(receive(m, p));
    return TALLY_OK;
}

/* Evaluation uses x, because a mean of the ranks' weights would send all of them. */
static tally_real *common(const tally_mix *m)
{
    return m->state.at[COMMON];
}

/* ---- open and close ---- */

static tally_status check_overlap(const streaming *o)
{
    if (o->overlap > o->every)
        return TALLY_FAIL(OPTION,
                          "mix streaming: overlap=%llu is longer than a round; use "
                          "--mix.overlap %llu or less",
                          (unsigned long long)o->overlap, (unsigned long long)o->every);
    return TALLY_OK;
}

static tally_status open(tally_mix *m)
{
    const streaming *o = m->options;
    const size_t length = m->layout->length;

    TALLY_TRY(check_overlap(o));
    TALLY_TRY(tally_state_resize(&m->state, FRAGMENTS,
                                 fragment_count(m) *
                                     (sizeof(fragment_state) / sizeof(tally_real))));
    if (o->overlap) TALLY_TRY(tally_state_resize(&m->state, AGREED, length));
    if (o->overlap && o->merge == CARRY)
        TALLY_TRY(tally_state_resize(&m->state, SENT, length));
    TALLY_TRY(mix_rounds_open(m, sizeof(stream), m->state.at[COMMON],
                              o->overlap ? m->state.at[AGREED] : NULL,
                              m->state.at[ROUNDS], o->rate));
    return o->fragments > 1 ? mix_fragments_plan(m->inner, fragment_count(m))
                            : TALLY_OK;
}

/* The ranks' shares of each fragment must add up to 1. */
tally_status mix_recover_streaming(tally_mix *m, bool has_state)
{
    (void)has_state;
    for (size_t p = 0; p < fragment_count(m); p++)
        state_of(m, p)->mine = state_of(m, p)->all / (tally_real)m->comm->size;
    return TALLY_OK;
}

tally_status mix_cost_streaming(const void *chosen, const cost_job *job,
                                step_cost *cost)
{
    const streaming *o = chosen;
    const round_schedule schedule = {
        .steps = (double)o->every,
        .fragments = (size_t)o->fragments,
        .overlap = (double)o->overlap,
        .agreement_steps = (double)tally_round_up(AGREEMENT_STEPS, (size_t)o->every)};

    TALLY_TRY(check_overlap(o));
    return mix_rounds_cost(job, schedule, cost);
}

static const char declaration[] =
    "reads groups\n"
    "provides averaged_rounds\n"
    "if last=flush " MIX_NEEDS_PLAIN_MEAN "if merge=blend uses alpha\n"
    "if !fragments=1 rejects per_tensor_messages whole_vector_exchange whole_vector_aggregate "
    "whole_vector_outer_update false_gradients: it needs all weights at once; use "
    "--mix.fragments 1";

const tally_mix_ops tally_mix_streaming = {
    .about = {.name = "streaming",
              .brief =
                  "Streaming DiLoCo: local SGD that sends fragments of the weights "
                  "in turn, while it computes", //
              .paper = "Douillard et al. 2025, arXiv:2501.18512",
              .options = options,
              .options_size = sizeof(streaming),
              .slots = slots,
              .brings = declaration},
    .open = open,
    .mix = mix,
    .differs = differs,
    .close = mix_rounds_close,
    .apart = true,
    .meets = meets,
    .pause = receive_all,
    .rounds = mix_rounds_count,
    .common = common,
};
