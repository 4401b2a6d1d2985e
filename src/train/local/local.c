/* local.c — training by local steps: local SGD, gossip and federated averaging.
 *
 *     for step = 1, 2, ...                       on each rank r
 *         g_r <- grad f(w_r; batch(step, r))     the mean over its own samples
 *         w_r <- optimizer(w_r, g_r)
 *         w_r <- mix(w_0, w_1, ...)              in most steps, nothing
 *
 * Ranks communicate weights, not gradients, and the exchange belongs to the mix.  They
 * agree on their status only before they average, or where the run logs or saves; such an
 * agreement covers all steps since the last one. */

#include "train/local/local.h"

#include "train/local/mix.h"
#include "train/local/replica_group.h"

#include <stdlib.h>

typedef struct local_loop {
    train_loop loop;
    tally_real *g; /* owned */
    replica_group group;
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
    l->mix->mine = (double)s.count;
    return replica_group_mean(&local->group, l->learner->g, &l->mix->mine);
}

static tally_status update(train_loop *l)
{
    tally_learner *learner = l->learner;
    const tally_span all = {0, learner->f->layout.length};
    tally_view v = {0};

    TALLY_TRY(tally_mix_steer(l->mix, &l->t, learner->w, learner->g));
    TALLY_TRY(tally_learner_propose(learner, &l->t, all, &v));
    return tally_learner_apply(learner, &l->t, all, v);
}

static tally_status step(train_loop *l)
{
    const uint64_t number = l->step + 1;
    const bool agrees = tally_mix_meets(l->mix, number) || train_loop_is_observed(l);

    train_loop_begin_step(l, agrees);
    l->mix->all =
        l->sampler ? (double)tally_sampler_global(l->sampler, l->step) : l->comm->size;
    if (tally_mix_rests(l->mix, number)) {
        l->mix->mine = 0;
        train_loop_end_gradient(l);
    } else {
        TALLY_TRY(compute_gradient((local_loop *)l));
        TALLY_TRY(update(l));
    }
    if (agrees) TALLY_TRY(train_loop_agree(l, l->learner->g));
    TALLY_TRY(train_loop_mix(l));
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

    local->g = tally_allocate(length + 1, sizeof *local->g);
    if (!local->g)
        return TALLY_FAIL(MEMORY, "no memory for the gradient of %zu weights", length);
    return replica_group_open(&local->group, l->mix->group, length);
}

static void close_local(train_loop *l)
{
    local_loop *local = (local_loop *)l;

    replica_group_close(&local->group);
    free(local->g);
}

tally_status local_train(tally_run *run, train_speed speed)
{
    static const train_loop_ops ops = {open_local, close_local, step, batch, drain};
    local_loop local = {0};

    return train_loop_run(&local.loop, &ops, run, speed);
}
