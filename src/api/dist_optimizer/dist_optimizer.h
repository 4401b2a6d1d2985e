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
#include "plan/cost/conditions.h"
#include "plan/request/settings.h"
#include "run/config/config.h"
#include "train/other/local/device_rounds.h"
#include "train/server/server.h"
#include "train/server/worker/device_worker.h"

/* What differs between the synchronous trainer and the parameter server. */
typedef struct dist_driver {
    tally_status (*open)(tally_dist_optimizer *o); /* once the run is open */
    tally_status (*step)(tally_dist_optimizer *o, tally_real *w);
    /* o->arrivals has been started with this rank's step count. */
    tally_status (*finish)(tally_dist_optimizer *o, tally_real *w);

    /* For weights on a GPU.  The step follows once the state is there. */
    bool (*suits_gpu)(const tally_dist_optimizer *o);
    tally_status (*open_on_gpu)(tally_dist_optimizer *o);
    tally_status (*place_on_gpu)(tally_dist_optimizer *o);
    tally_status (*step_on_gpu)(tally_dist_optimizer *o, tally_real *w);
} dist_driver;

extern const dist_driver dist_synchronous, dist_asynchronous;

/* For weights in the memory of a GPU: see gpu.c. */
typedef struct dist_gpu {
    device_allocator allocator;
    device *device; /* owned; NULL until the first such step */
    device_arena arena;
    device_mirror flag;
    device_rounds rounds;
    device_worker worker;
    tally_real *w;        /* of the current call; NULL: it has host memory */
    bool has_diverged;    /* a gradient or the weights were not finite */
    tally_status failure; /* outside of the trainer; the state may then be lost */
} dist_gpu;

struct tally_dist_optimizer {
    settings request; /* only the options that the program has set */
    tally_run run;
    tally_objective objective;   /* its `inner` is this optimizer */
    tally_objective_ops ops;     /* the driver sets the gradient */
    char value[TALLY_SPEC_MOST]; /* the result of get */
    program_costs costs;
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
    dist_gpu gpu;
    double lr_sum; /* of the synchronous steps since open */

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

/* ---- gpu.c ---- */

/* Makes o take its steps for a GPU on that device, which it then owns.  Before the first of them. */
tally_status dist_use_device(tally_dist_optimizer *o, device *d);

/* These enclose a call that has w on a GPU.  The second follows also a failure, and returns the status of both. */
tally_status dist_gpu_enter(tally_dist_optimizer *o, const tally_real *w, void *stream);
tally_status dist_gpu_leave(tally_dist_optimizer *o, tally_status status);

/* For o->g and o->lr. */
tally_status dist_step_on_gpu(tally_dist_optimizer *o, tally_real *w, void *stream);

/* Runs the kernel `inspect` on whole vectors, and waits. */
tally_status dist_gpu_inspect(tally_dist_optimizer *o, const tally_real *x,
                              const tally_real *y, bool *is_found);

/* Repeats o->gpu.failure. */
tally_status dist_gpu_check(const tally_dist_optimizer *o);

/* Precedes any use of the trainer's state on the host. */
tally_status dist_gpu_fetch(tally_dist_optimizer *o);

/* After the run, whose messages may be in its memory. */
void dist_gpu_close(dist_gpu *gpu);

static inline size_t dist_vector_bytes(const tally_dist_optimizer *o)
{
    return o->objective.layout.length * sizeof(tally_real);
}

#endif
