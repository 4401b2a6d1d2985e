/* local.c — training by local steps: local SGD, gossip and federated averaging.
 *
 *     for step = 1, 2, ...                       on each rank r
 *         g_r <- grad f(w_r; batch(step, r))     the mean over its own samples
 *         w_r <- optimizer(w_r, g_r)
 *         w_r <- mix(w_0, w_1, ...)              in most steps, nothing
 *
 * Ranks communicate weights, not gradients, and the exchange belongs to the mix.  They
 * agree on their status only when they average, or where the run logs or saves; such an
 * agreement covers all steps since the last one. */

#include "train/other/local/local.h"

#include "comm/collective/sum.h"
#include "comm/network.h"
#include "comm/tags.h"
#include "train/common/batch.h"
#include "train/other/local/mix.h"

typedef struct local_loop {
    train_loop loop;
    tally_real *g; /* with capacity for one more value */
    tally_sum sum; /* over mix->group, whose ranks take each step together */
} local_loop;

static tally_samples batch(train_loop *l, uint64_t step)
{
    return train_loop_batch(l, step, true);
}

/* The last averaging may still be in progress. */
static tally_status poll_mix(void *mix, tally_span s)
{
    (void)s;
    return tally_poll(((tally_mix *)mix)->comm);
}

/* g <- sum over r of count_r g_r / sum over r of count_r, and *count <- that sum.  The counts
 * travel behind the gradient. */
static tally_status average_in_group(tally_sum *sum, tally_real *g, size_t length,
                                     double *count)
{
    for (size_t i = 0; i < length; i++)
        g[i] *= (tally_real)*count;
    g[length] = (tally_real)*count;
    TALLY_TRY(tally_sum_run(sum, g, length + 1));
    *count = (double)g[length];
    for (size_t i = 0; *count > 0 && i < length; i++)
        g[i] /= (tally_real)*count;
    return TALLY_OK;
}

/* Computes g_r, and tells the mix how many samples it stands for. */
static tally_status compute_gradient(local_loop *local)
{
    train_loop *l = &local->loop;
    const tally_samples s = batch(l, l->step);
    const tally_real *w;

    TALLY_TRY(train_loop_begin_gradient(l, s, false, &w));
    TALLY_TRY(tally_learner_gradient(l->learner, &l->t, w, s, local->g,
                                     (tally_listener){poll_mix, l->mix}, &l->score));
    train_loop_end_gradient(l);
    l->mix->mine =
        (double)s.count * trainer_batch_shard_weight(l->sampler, l->learner->weighting,
                                                     l->step, l->replicas->rank);
    if (!l->mix->group) return TALLY_OK;
    const batch_weighting *weighting = l->learner->weighting;

    /* Such a gradient has the weight of its shard already. */
    if (weighting && weighting->weighs_shards && !weighting->mix_weighs_shards)
        l->mix->mine = 1;
    TALLY_TRY(comm_timer_enter(&l->timing.comm, COMM_SEND));
    TALLY_TRY(average_in_group(&local->sum, l->learner->g, l->learner->f->layout.length,
                               &l->mix->mine));
    comm_timer_leave(&l->timing.comm, NULL);
    return TALLY_OK;
}

/* The size of a shard scales the learning rate.  An adaptive optimizer would cancel a weight on the
 * gradient, and a step that is lengthened afterwards would violate the constraint of a prox. */
static tally_step weighted_step(const train_loop *l)
{
    const batch_weighting *weighting = l->learner->weighting;
    tally_step t = l->t;

    if (weighting && weighting->weighs_updates)
        t.rate *= l->mix->mine * l->mix->comm->size / l->mix->all;
    return t;
}

static tally_status update(train_loop *l)
{
    const tally_step t = weighted_step(l);
    tally_learner *learner = l->learner;
    const tally_span all = {0, learner->f->layout.length};
    tally_view v = {0};

    if (l->mix->ops->steer)
        TALLY_TRY(l->mix->ops->steer(l->mix, &t, learner->w, learner->g));
    TALLY_TRY(tally_learner_propose(learner, &t, all, &v));
    return tally_learner_apply(learner, &t, all, v);
}

/* Where a hop takes time, the reports travel beside the mix's messages.  Elsewhere they go
 * first, which names a divergence before a compressor fails on it. */
static tally_status agree_and_mix(train_loop *l)
{
    const bool overlaps = tally_network_has_latency(l->comm);

    TALLY_TRY(train_loop_send_report(l, l->learner->g));
    if (overlaps) TALLY_TRY(train_loop_mix(l));
    TALLY_TRY(train_loop_await_reports(l));
    return overlaps ? TALLY_OK : train_loop_mix(l);
}

static tally_status step(train_loop *l)
{
    const tally_mix_ops *ops = l->mix->ops;
    const uint64_t number = l->step + 1;
    const bool agrees =
        (ops->meets && ops->meets(l->mix, number)) || train_loop_is_observed(l);

    train_loop_begin_step(l, agrees);
    l->mix->all =
        l->sampler ? (double)tally_sampler_global(l->sampler, l->step) : l->comm->size;
    if (ops->rests && ops->rests(l->mix, number)) {
        l->mix->mine = 0;
        train_loop_end_gradient(l);
    } else {
        TALLY_TRY(compute_gradient((local_loop *)l));
        if (l->learner->w) TALLY_TRY(update(l)); /* else a program has its own */
    }
    TALLY_TRY(agrees ? agree_and_mix(l) : train_loop_mix(l));
    TALLY_TRY(train_loop_balance(l));
    train_loop_end_step(l);
    return TALLY_OK;
}

static tally_status drain(train_loop *l)
{
    return tally_mix_pause(l->mix);
}

static tally_status open_local(train_loop *l)
{
    local_loop *local = (local_loop *)l;
    size_t length = l->learner->f->layout.length;

    local->g = tally_arena_allocate(&l->memory, length + 1, sizeof *local->g);
    TALLY_TRY(tally_arena_check(&l->memory, "the gradient of %zu weights", length));
    if (!l->mix->group) return TALLY_OK;
    return tally_sum_open(&local->sum, l->mix->group, TALLY_EXCHANGE,
                          LOCAL_GRADIENT_NUMBER, TALLY_SUM_AUTO, length + 1);
}

static void close_local(train_loop *l)
{
    tally_sum_close(&((local_loop *)l)->sum);
}

tally_status local_train(tally_run *run, train_speed speed)
{
    static const train_loop_ops ops = {open_local, close_local, step, batch, drain};
    local_loop local = {0};

    return train_loop_run(&local.loop, &ops, run, speed);
}
