/* dist_optimizer.h — a run whose gradients come from the program: see tally/dist_optimizer.h.
 *
 * The run's trainer is unchanged.  It is a coroutine of the program, and its objective
 * copies the gradient that the program has passed to step. */

#ifndef TALLY_API_DIST_OPTIMIZER_DIST_OPTIMIZER_H
#define TALLY_API_DIST_OPTIMIZER_DIST_OPTIMIZER_H

#include "tally/collective.h"
#include "tally/dist_optimizer.h"
#include "tally/run.h"

#include "api/dist_optimizer/coroutine.h"
#include "parallel/buckets/zero_mask.h"
#include "plan/cost/choice.h"
#include "plan/request/settings.h"
#include "run/config/config.h"
#include "train/server/server.h"

/* What differs between the synchronous trainer and the parameter server. */
typedef struct dist_driver {
    tally_status (*open)(tally_dist_optimizer *o); /* once the run is open */
    tally_status (*step)(tally_dist_optimizer *o, tally_real *w);
    /* o->arrivals has been started with this rank's step count. */
    tally_status (*finish)(tally_dist_optimizer *o, tally_real *w);
} dist_driver;

extern const dist_driver dist_synchronous, dist_asynchronous;

struct tally_dist_optimizer {
    settings request; /* only the options that the program has set */
    tally_run run;
    tally_objective objective;   /* its `inner` is this optimizer */
    tally_objective_ops ops;     /* the driver sets the gradient */
    char value[TALLY_SPEC_MOST]; /* the result of get */
    auto_choice recommendation;

    /* Set with the run's options. */
    bool servers_optimize; /* parameter servers run another optimizer than plain SGD */
    double lr_factor;      /* from the program's learning rate to theirs */

    /* Set by open. */
    const dist_driver *driver; /* NULL: not open */
    tally_comm *comm;          /* borrowed */
    tally_comm *split;         /* owned: the run's, if comm has a watchdog already */
    coroutine trainer;
    zero_mask zeros;       /* of synchronous steps */
    tally_gather arrivals; /* of the ranks at finish */
    bool finishing;
    bool was_local; /* the last step got no weights to check */
    double lr_sum;  /* of the synchronous steps since open */

    /* The arguments of the current call; borrowed. */
    const tally_real *initial, *g; /* g NULL: zeros */
    double lr;

    /* The state of the parameter server, while the worker waits for the program's gradient. */
    const tally_real *pulled;
    tally_listener listener;
    uint64_t pushes;

    /* The state that is used if the servers optimize. */
    server_program program;
    tally_state updates; /* for each server, those of its slice in run.rule.state */
};

/* Gives o->run its options, for the ranks of o->comm if that is set.  Local. */
tally_status dist_resolve_options(tally_dist_optimizer *o);

/* Logs the time and the bytes so far, if this step is due.  Local. */
tally_status dist_log_step(const tally_run *run);

/* g <- factor * o->g unless g is NULL, and tells the listener. */
tally_status dist_copy_gradient(const tally_dist_optimizer *o, double factor,
                                tally_real *g, tally_listener listener,
                                tally_score *score);

/* Gives synchronous steps the zero mask that the run's exchange needs now.  Collective. */
tally_status dist_open_zeros(tally_dist_optimizer *o);

static inline size_t dist_vector_bytes(const tally_dist_optimizer *o)
{
    return o->objective.layout.length * sizeof(tally_real);
}

#endif
