/* estimator.h — gradient estimators, such as SVRG and zeroth-order gradients.
 *
 * An estimator wraps an objective and is itself an objective, with the same value and
 * weights and the estimate as its gradient.  Trainers, optimizers, exchanges and penalties
 * therefore work with it unchanged. */

#ifndef TALLY_ESTIMATOR_H
#define TALLY_ESTIMATOR_H

#include "tally/objective.h"

#ifdef __cplusplus
extern "C" {
#endif

typedef struct tally_estimator tally_estimator;

typedef enum tally_estimator_trait {
    /* Keeps state from earlier gradients, so all ranks must compute their gradients in
     * the same steps; asynchronous trainers cannot use it. */
    TALLY_REMEMBERS = 1,
    /* Keeps per-sample state, so a sample must always go to the same rank. */
    TALLY_OWNS_ROWS = 2,
    /* If e->agrees is set, gives every rank the same estimate for the global batch, so
     * no gradient exchange is needed. */
    TALLY_AGREES = 4,
    /* Evaluates only the loss, so the objective need not be differentiable. */
    TALLY_TAKES_NO_SLOPE = 8
} tally_estimator_trait;

typedef struct tally_estimator_ops {
    tally_about about;
    unsigned traits; /* bitwise or of tally_estimator_trait */
    /* Optional; the options and the state are ready when it is called. */
    tally_status (*open)(tally_estimator *e);
    /* Has the contract of an objective's gradient (objective.h). NULL: the exact
     * gradient of e->of. Collective over s.peers, if there are any. */
    tally_status (*gradient)(tally_estimator *e, const tally_real *at, tally_samples s,
                             tally_real *g, tally_listener l, tally_score *score);
    void (*close)(tally_estimator *e); /* optional; also called after a failed open */
} tally_estimator_ops;

struct tally_estimator {
    /* Set by the user before open. */
    const tally_sampler *sampler; /* borrowed; NULL: no data */
    int rank;                     /* selects this rank's shard */
    uint64_t seed;
    /* Optional: u[0..length) <- direction `number` of a step, for estimators that use
     * directional derivatives. NULL: Rademacher vectors, the same on all ranks. */
    void (*direct)(void *context, uint64_t step, size_t number, tally_real *u);
    void *context;
    bool agrees; /* may be set until the first gradient: see TALLY_AGREES */

    const tally_estimator_ops *ops;
    unsigned traits;     /* ops->traits, less those that the options disable */
    void *options;       /* owned */
    tally_objective *of; /* borrowed: the wrapped objective */
    tally_state state;   /* the slots declared in ops->about */
    void *inner;
};

TALLY_API tally_status tally_register_estimator(const tally_estimator_ops *ops);

#ifdef __cplusplus
}
#endif
#endif
