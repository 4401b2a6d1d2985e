/* sarah.c — SARAH: a full gradient, updated recursively with mini-batch differences.
 *
 *     periodically   g <- grad F(w)                             full gradient
 *     each step      g <- grad f(w; batch) - grad f(w'; batch) + g'
 *
 * where w' and g' are those of the step before.  Nguyen, Liu, Scheinberg and Takac,
 * SARAH, 2017, arXiv:1703.00102, with the last iterate.  Biased within a period, with
 * lower variance than SVRG.
 *
 * State: 2 vectors; each rank keeps its own part of g, and the parts add up.  Two
 * gradients per step and, every `every` epochs, a full gradient instead. */

#include "optim/estimator/estimator.h"
#include "optim/estimator/passes.h"

#include <string.h>

typedef struct sarah {
    uint64_t every;
} sarah;

static const tally_option options[] = {
    TALLY_OPTION(COUNT, sarah, every, "1", "[1, 1e9]", "epochs between full gradients"),
    TALLY_END,
};

enum { BEFORE, ESTIMATE, PERIOD };

static const tally_slot slots[] = {
    {"before",   TALLY_SHARED,  TALLY_EACH_WEIGHT},
    {"estimate", TALLY_PRIVATE, TALLY_EACH_WEIGHT},
    {"stretch",  TALLY_SHARED,  TALLY_ONCE       },
    TALLY_END
};

static tally_status estimate(tally_estimator *e, const tally_real *at, tally_samples s,
                             tally_real *g, tally_listener l, tally_score *score)
{
    const sarah *o = e->options;
    const estimator_shard *own = e->inner;
    double period = estimator_period(e, s.step, o->every), *begun = e->state.at[PERIOD];
    tally_real *kept = e->state.at[ESTIMATE];

    if (*begun < period) {
        *begun = period;
        return estimator_last_pass(e, at, estimator_shard_samples(own, s), NULL, kept,
                                   g, l, score);
    }
    TALLY_TRY(estimator_shard_gradient(e, e->state.at[BEFORE], s, own->correction));
    for (size_t i = 0; i < e->of->layout.length; i++)
        own->correction[i] = kept[i] - own->correction[i];
    return estimator_last_pass(e, at, s, own->correction, kept, g, l, score);
}

static tally_status gradient(tally_estimator *e, const tally_real *at, tally_samples s,
                             tally_real *g, tally_listener l, tally_score *score)
{
    TALLY_TRY(estimate(e, at, s, g, l, score));
    memcpy(e->state.at[BEFORE], at, e->of->layout.length * sizeof *at);
    return TALLY_OK;
}

const tally_estimator_ops tally_estimator_sarah = {
    .about = {.name = "sarah",
              .brief = "SARAH: a full gradient, updated recursively with mini-batch "
                       "differences", //
              .paper = "arXiv:1703.00102",
              .options = options,
              .options_size = sizeof(sarah),
              .slots = slots,
              .brings = "rule=sgd rate=0.05\nprovides recomputable_state"},
    .traits = TALLY_REMEMBERS,
    .open = estimator_shard_open,
    .gradient = gradient,
    .close = estimator_shard_close,
};
