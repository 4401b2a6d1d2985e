/* learner.c — the weights, and everything that updates them.
 *
 *     gradient   g <- grad f(at; samples), clipped if the clip is local
 *     propose    v <- what the optimizer sends of g, bucket by bucket
 *     apply      w <- optimizer(w, clip(result)), bucket by bucket; then prox(w)
 *     snapshot   w, or (w_0 + w_1 + ...) / n where ranks hold different weights
 *
 * State: the weights, and one more vector for optimizers that look ahead, or that need
 * numbers where the exchange delivers bits.  Nothing allocates after prepare. */

#include "train/common/learner/learner.h"

#include "tally/exchange.h"

#include "base/declaration.h"
#include "base/scalar.h"
#include "comm/tags.h"
#include "kernels/vector/dot.h"
#include "model/buffers.h"
#include "optim/clip/clip.h"
#include "optim/optimizer/rule.h"
#include "optim/optimizer/vote_adamw.h"
#include "train/common/learner/batch_statistics.h"
#include "train/common/learner/byzantine.h"
#include "train/common/learner/fused.h"
#include "train/common/learner/host_weights.h"
#include "train/common/learner/shared_weights.h"

#include <math.h>
#include <stdlib.h>
#include <string.h>

tally_status tally_learner_open(tally_learner *l, tally_objective *f, const char *rule,
                                const char *clip, uint64_t seed)
{
    static const tally_layout empty = {0};
    const tally_layout *layout = &f->layout;

    l->f = f;
    TALLY_TRY(tally_rule_open(l->rule, rule, l->shards ? &empty : layout));
    TALLY_TRY(tally_clip_open(l->clip, clip));
    TALLY_TRY(rank_buffers_open(&l->buffers, f));
    l->w = tally_allocate(layout->length, sizeof *l->w);
    if (!l->w) return TALLY_FAIL(MEMORY, "no memory for %zu weights", layout->length);
    return f->ops->init ? f->ops->init(f, seed, l->w) : TALLY_OK;
}

tally_status tally_learner_shard(tally_learner *l, tally_exchange *x, const char *rule)
{
    tally_rule_close(l->rule);
    if (x->comm->size > 1) return learner_zero_open(&l->zero, x, l->rule, rule, l->w);
    TALLY_TRY(tally_rule_open(l->rule, rule, &l->f->layout));
    return tally_rule_start(l->rule, l->w);
}

void tally_learner_close(tally_learner *l)
{
    split_clip_close(&l->split_clip);
    shared_weights_leave(l);
    host_weights_close(l->host);
    if (l->clip) tally_clip_close(l->clip);
    if (l->rule) tally_rule_close(l->rule);
    learner_zero_close(l->zero);
    free(l->w);
    free(l->room);
    free(l->mean);
    tally_layout_close(&l->dense);
    learner_oracle_close(&l->oracle);
    rank_buffers_close(&l->buffers);
    *l = (tally_learner){0};
}

static bool clips(const tally_learner *l, tally_clip_scope scope)
{
    if (!l->clip || !l->clip->ops) return false;
    return scope == (l->alone ? TALLY_CLIP_LOCAL : tally_clip_scope_of(l->clip));
}

static tally_status open_split_clip(tally_learner *l)
{
    bool sharded = l->zero && clips(l, TALLY_CLIP_AGREED);

    if (!l->clip || !l->clip->ops || l->split_clip.clip || !(sharded || l->stage_comm))
        return TALLY_OK;
    return split_clip_open(&l->split_clip, l->clip, sharded ? l->zero->exchange : NULL,
                           l->stage_comm);
}

/* A sharded optimizer takes its gradient at the weights: others are refused. */
static bool looks_ahead(const tally_learner *l)
{
    return l->rule->ops->place && !l->zero;
}

tally_status tally_learner_prepare(tally_learner *l, bool bits)
{
    const tally_rule_ops *rule = l->rule->ops;
    size_t length = l->f->layout.length;

    learner_oracle_open(&l->oracle, l->f, l->comm);
    l->oracle.replication.is_allowed =
        tally_provides(&rule->about, NULL, "repeatable_work");
    TALLY_TRY(open_split_clip(l));
    bool shifts = l->prox && l->prox->ops && rule->shifted;
    if (l->room || !(looks_ahead(l) || shifts || (bits && !rule->takes_bits)))
        return TALLY_OK;
    l->room = tally_allocate(length, sizeof *l->room);
    if (l->room) return TALLY_OK;
    return TALLY_FAIL(MEMORY, "no memory for the steps of %zu weights", length);
}

/* ---- gradient ---- */

static tally_status clip_gradient(tally_learner *l)
{
    size_t length = l->f->layout.length;

    if (l->split_clip.clip)
        return split_clip_bound(&l->split_clip, l->g, length, &l->gradient_norm);
    return l->clip->ops->bound(l->clip, l->g, length, &l->gradient_norm);
}

bool tally_learner_waits(const tally_learner *l)
{
    return clips(l, TALLY_CLIP_LOCAL) || byzantine_needs_proposal(l);
}

bool tally_learner_overlaps(const tally_learner *l)
{
    return !l->attack && !clips(l, TALLY_CLIP_LOCAL);
}

bool tally_learner_is_finite(const tally_learner *l)
{
    return !l->attack && clips(l, TALLY_CLIP_LOCAL) && tally_clip_steps_of(l->clip) &&
           l->gradient_norm > 0 && isfinite(l->gradient_norm);
}

tally_status tally_learner_place(tally_learner *l, const tally_step *t,
                                 const tally_real **at)
{
    *at = l->w;
    return looks_ahead(l) ? tally_rule_place(l->rule, t, l->w, l->room, at) : TALLY_OK;
}

static tally_status propose(tally_learner *l, const tally_step *t, tally_span s,
                            tally_view *v)
{
    vote_adamw_add_penalty(l->rule, t, s, l->w, l->g);
    return tally_rule_propose(l->rule, t, s, l->g, v);
}

tally_status tally_learner_submit(tally_learner *l, const tally_step *t, tally_real *g)
{
    const tally_span all = {0, l->f->layout.length};
    tally_view v = {0};

    l->g = g;
    if (clips(l, TALLY_CLIP_LOCAL)) TALLY_TRY(clip_gradient(l));
    if (byzantine_needs_proposal(l)) TALLY_TRY(propose(l, t, all, &v));
    return byzantine_submit(l, t);
}

tally_status tally_learner_gradient(tally_learner *l, const tally_step *t,
                                    const tally_real *at, tally_samples s,
                                    tally_real *g, tally_listener listener,
                                    tally_score *score)
{
    const tally_score before = *score;

    l->g = g;
    if (tally_learner_waits(l)) listener = (tally_listener){0};
    const double begin = byzantine_begin_gradient(l);
    const tally_status status = l->f->ops->gradient(l->f, at, s, g, listener, score);

    if (!status) byzantine_end_gradient(l, begin);

    /* An overflow at the minimum loss scale must reach all ranks, as a bad loss does. */
    if (status == TALLY_DIVERGED && tally_buffers_statistics(l->f) < l->f->kept.length)
        score->loss_sum = (double)NAN;
    else
        TALLY_TRY(status);
    learner_oracle_record(&l->oracle, s, &before, score);
    return tally_learner_submit(l, t, g);
}

/* ---- propose and apply ---- */

tally_status tally_learner_propose(tally_learner *l, const tally_step *t, tally_span s,
                                   tally_view *v)
{
    if (!byzantine_needs_proposal(l)) return propose(l, t, s, v);
    *v = (tally_view){.values = l->g};
    return TALLY_OK;
}

void tally_learner_prox(const tally_learner *l, const tally_step *t, tally_real *w,
                        tally_real *room)
{
    const tally_rule_ops *rule = l->rule->ops;
    size_t length = l->f->layout.length;

    if (!l->prox || !l->prox->ops) return;
    if (rule->shifted) memcpy(room, w, length * sizeof *w);
    tally_prox_apply(l->prox, &l->f->layout, t->rate, w);
    if (!rule->shifted) return;
    for (size_t i = 0; i < length; i++)
        room[i] = w[i] - room[i];
    if (l->zero) bucket_shard_extract(&l->zero->shard, room, room);
    rule->shifted(l->rule, room);
}

static tally_status move(tally_learner *l, const tally_step *t, tally_span s,
                         tally_view agreed, tally_real factor)
{
    const tally_oracle oracle = learner_oracle_for_rules(&l->oracle);
    tally_step step = *t;
    const scaled_update u = {l->rule, &step, l->w, agreed, factor, l->room};

    if (l->host) return host_weights_apply(l->host, &u, s);
    step.oracle = &oracle;
    TALLY_TRY(l->zero ? learner_zero_apply(l->zero, t, s, l->w, agreed.values)
                      : fused_apply(&u, s));
    if (s.first == 0) tally_learner_prox(l, t, l->w, l->room);
    return TALLY_OK;
}

typedef struct measurement {
    tally_dot_job dot;
    size_t first_block;
} measurement;

static void measure_blocks(const void *context, size_t first, size_t end)
{
    const measurement *m = context;

    tally_dot_blocks(&m->dot, m->first_block + first, m->first_block + end);
}

/* Computes the norm with the bits of tally_long_dot while the buckets arrive: s is then in the
 * cache, and the rank would wait for the next.  Blocks are held back until each thread has one. */
static void measure_arrived(tally_learner *l, tally_span s)
{
    const size_t n = l->f->layout.length, blocks = tally_sum_blocks(n, 1);
    const size_t first = s.first > 0 ? tally_divide_up(s.first * blocks, n) : 0;
    double sum = 0;

    if (s.first + s.count == n) l->measured = 0;
    const size_t end = blocks - l->measured;

    if (first > 0 && first + tally_range_parts(n, 1) > end) return;
    tally_share_range(end - first, n / blocks, measure_blocks,
                      &(measurement){
                          {l->g, l->g, n, blocks, l->squares},
                          first
    });
    l->measured = first > 0 ? blocks - first : 0;
    if (first > 0) return;
    for (size_t i = 0; i < blocks; i++)
        sum += l->squares[i];
    l->gradient_norm = sqrt(sum);
}

/* A norm is of all that was agreed on, so every rank bounds it alike. */
static tally_status clip_then_apply(tally_learner *l, const tally_step *t, tally_span s,
                                    tally_view agreed)
{
    const tally_span all = {0, l->f->layout.length};
    const bool is_fused = !l->split_clip.clip && tally_clip_is_euclidean(l->clip) &&
                          tally_rule_is_elementwise(l->rule);

    tally_view_numbers(agreed, s, l->g);
    if (is_fused) measure_arrived(l, s);
    if (s.first > 0) return TALLY_OK;
    if (!is_fused) TALLY_TRY(clip_gradient(l));
    return move(l, t, all, (tally_view){.values = l->g},
                is_fused ? tally_clip_factor(l->clip, l->gradient_norm) : 1);
}

tally_status tally_learner_apply(tally_learner *l, const tally_step *t, tally_span s,
                                 tally_view agreed)
{
    if (shared_weights_is_reader(l)) return TALLY_OK;
    if (clips(l, TALLY_CLIP_AGREED)) return clip_then_apply(l, t, s, agreed);
    if (!l->rule->ops->whole) return move(l, t, s, agreed, 1);
    /* Of such optimizers only Muon gets several buckets, which are all in one vector. */
    return s.first > 0 ? TALLY_OK
                       : move(l, t, (tally_span){0, l->f->layout.length}, agreed, 1);
}

/* ---- snapshot and score ---- */

static tally_status average_buffers(tally_learner *l, tally_comm *c)
{
    learner_peers peers;

    learner_peers_open(&peers, c);
    tally_status status = rank_buffers_average(
        &l->buffers, &peers, l->buffers.weight ? *l->buffers.weight : 0);
    learner_peers_close(&peers);
    return status;
}

tally_status tally_learner_snapshot(tally_learner *l, tally_comm *c, bool different,
                                    tally_real **w)
{
    size_t length = l->f->layout.length;

    *w = l->w;
    TALLY_TRY(average_buffers(l, c));
    if (!different) return TALLY_OK;
    if (!l->mean) l->mean = tally_allocate(length, sizeof *l->mean);
    TALLY_TRY(tally_agree(c, l->mean ? TALLY_OK
                                     : TALLY_FAIL(MEMORY,
                                                  "no memory for the mean of "
                                                  "%zu weights",
                                                  length)));
    for (size_t i = 0; i < length; i++)
        l->mean[i] = l->w[i] / (tally_real)c->size;
    *w = l->mean;
    return learner_sum_once(c, MEAN_WEIGHTS_NUMBER, l->mean, length);
}
