/* downpour.c — several gradients a push, and several pushes a pull.
 *
 *     worker m     a <- a + g(x_m),   x_m <- x_m - rate g(x_m)
 *                  every `push` gradients   send a,  a <- 0
 *                  every `pull` gradients   x_m <- w
 *     on a push    w <- w moved by a                                          --rule
 *
 * Dean, Corrado, Monga, et al., Large Scale Distributed Deep Networks, NIPS 2012,
 * Algorithm 7.1 (n_push, n_fetch); its servers have --rule adagrad.  Between two pulls
 * a worker moves its copy by plain steps of the same rate, as there.  Here a pull is
 * waited for unless in_flight > 1, and `pull` is a multiple of `push`, so that it comes with a push.
 *
 * A push counts as old as the weights of the last pull.  Sent: d values up for `push`
 * gradients, and down for `pull`.  With push=1,pull=1 it is async. */

#include "kernels/vector/arrays.h"
#include "train/server/worker/local.h"

#include <stddef.h>

typedef struct downpour {
    uint64_t push, pull;
} downpour;

static const tally_option options[] = {
    TALLY_OPTION(COUNT, downpour, push, "5", "[1, 1e6]",
                 "gradients accumulated per push"),
    TALLY_OPTION(COUNT, downpour, pull, "5", "[1, 1e6]",
                 "gradients between pulls; a multiple of push"),
    TALLY_END,
};

static tally_status check(const void *chosen, int workers, const char *aggregate)
{
    const downpour *o = chosen;

    (void)workers, (void)aggregate;
    if (o->pull % o->push == 0) return TALLY_OK;
    return TALLY_FAIL(
        OPTION,
        "consistency downpour: pull=%llu must be a multiple of push=%llu; use --consistency.pull %llu",
        (unsigned long long)o->pull, (unsigned long long)o->push,
        (unsigned long long)o->push);
}

static uint64_t turn(const void *chosen)
{
    return ((const downpour *)chosen)->push;
}

static bool pulls(const void *chosen, uint64_t turns)
{
    const downpour *o = chosen;

    return turns % (o->pull / o->push) == 0;
}

static tally_status step(tally_local *l, const tally_step *t, tally_real *g)
{
    const size_t d = l->job->f->layout.length;

    tally_vector_add(1, g, d, l->extra);
    tally_vector_add(-(tally_real)t->rate, g, d, l->w);
    return TALLY_OK;
}

static void say(const tally_local *l, tally_real *g)
{
    tally_vector_copy(l->extra, l->job->f->layout.length, g);
    tally_vector_zero(l->job->f->layout.length, l->extra);
}

static const tally_local_ops local = {
    .turn = turn, .pulls = pulls, .step = step, .say = say};

const tally_consistency_ops tally_consistency_downpour = {
    .about = {.name = "downpour",
              .brief =
                  "Downpour SGD: several gradients per push, several pushes per pull", .paper = "Dean et al. 2012, Large Scale Distributed Deep Networks",
              .options = options,
              .options_size = sizeof(downpour),
              .brings = "provides overlapped_pushes sgd_defaults"},
    .check = check,
    .local = &local,
    .arrive = tally_store_apply,
};
