/* svrg.c — SVRG: variance reduction with the full gradient at a snapshot.
 *
 *     periodically   s <- w,  m <- grad F(s)                    full gradient
 *     each step      g <- grad f(w; batch) - grad f(s; batch) + m
 *
 * Johnson and Zhang, Accelerating Stochastic Gradient Descent using Predictive Variance
 * Reduction, 2013, with the last iterate as the snapshot.  g is unbiased, and its
 * variance goes to 0 with w - s, so a constant learning rate reaches the optimum of a
 * strongly convex F.
 *
 * State: 2 vectors.  Two gradients per step and, every `every` epochs, a full gradient
 * m, which is summed over the ranks.  Each rank adds its fraction of m, so that the
 * ranks' gradients add up as usual. */

#include "optim/estimator/estimator.h"
#include "optim/estimator/passes.h"

#include <string.h>

typedef struct svrg {
    uint64_t every;
} svrg;

static const tally_option options[] = {
    TALLY_OPTION(COUNT, svrg, every, "2", "[1, 1e9]",
                 "epochs between snapshots, each of which computes a full gradient"),
    TALLY_END,
};

enum { SNAPSHOT, MEAN, PERIOD };

static const tally_slot slots[] = {
    {"snapshot", TALLY_SHARED, TALLY_EACH_WEIGHT},
    {"mean",     TALLY_SHARED, TALLY_EACH_WEIGHT},
    {"stretch",  TALLY_SHARED, TALLY_ONCE       },
    TALLY_END
};

/* Takes a snapshot at the start of each period. */
static tally_status take_snapshot(tally_estimator *e, const tally_real *at,
                                  tally_samples s)
{
    const svrg *o = e->options;
    const estimator_shard *own = e->inner;
    double period = estimator_period(e, s.step, o->every), *taken = e->state.at[PERIOD];
    size_t length = e->of->layout.length;
    tally_real *mean = e->state.at[MEAN];

    if (*taken >= period) return TALLY_OK;
    *taken = period;
    memcpy(e->state.at[SNAPSHOT], at, length * sizeof *at);
    TALLY_TRY(estimator_shard_gradient(e, at, estimator_shard_samples(own, s), mean));
    return s.peers ? s.peers->add(s.peers->context, mean, length) : TALLY_OK;
}

static tally_status gradient(tally_estimator *e, const tally_real *at, tally_samples s,
                             tally_real *g, tally_listener l, tally_score *score)
{
    const estimator_shard *own = e->inner;
    tally_real *correction = own->correction;
    const tally_real *mean = e->state.at[MEAN],
                     share = (tally_real)((double)s.count * s.weight);

    TALLY_TRY(take_snapshot(e, at, s));
    TALLY_TRY(estimator_shard_gradient(e, e->state.at[SNAPSHOT], s, correction));
    for (size_t i = 0; i < e->of->layout.length; i++)
        correction[i] = share * mean[i] - correction[i];
    return estimator_last_pass(e, at, s, correction, NULL, g, l, score);
}

const tally_estimator_ops tally_estimator_svrg = {
    .about = {.name = "svrg",
              .brief = "SVRG: variance reduction with the full gradient at a snapshot",
              .paper = "Johnson and Zhang 2013",
              .options = options,
              .options_size = sizeof(svrg),
              .slots = slots,
              .brings = "rule=sgd rate=0.05"},
    .traits = TALLY_REMEMBERS,
    .open = estimator_shard_open,
    .gradient = gradient,
    .close = estimator_shard_close,
};
