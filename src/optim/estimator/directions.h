/* directions.h — gradients from a few slopes, along directions that all ranks know.
 *
 *     g <- (1 / q) sum over j < q of (slope along u_j) u_j
 *
 * Unbiased when the u_j have mean 0 and covariance I; its noise is that of length / q
 * gradients.  Ranks that agree by their slopes alone send 8 bytes for each. */

#ifndef TALLY_OPTIM_ESTIMATOR_DIRECTIONS_H
#define TALLY_OPTIM_ESTIMATOR_DIRECTIONS_H

#include "tally/estimator.h"

typedef struct estimator_directions {
    size_t count;
    double *derivative;  /* owned, as are the next two */
    tally_real *u;       /* the direction under way */
    tally_real *scratch; /* as long, for the caller */
} estimator_directions;

/* count: of directions a step.  TALLY_UNSUPPORTED for a model that keeps running means:
 * they move by gradients alone. */
tally_status estimator_directions_open(estimator_directions *d,
                                       const tally_estimator *e, uint64_t count);
void estimator_directions_close(estimator_directions *d);

/* d->slope <- that of s->weight times the sum of the losses at `at`, along d->u. */
typedef tally_status estimator_derivative(tally_estimator *e, const tally_real *at,
                                          tally_samples s, double *derivative);

/* g as above, announced to l. */
tally_status estimator_directions_estimate(tally_estimator *e, estimator_directions *d,
                                           estimator_derivative *derivative,
                                           const tally_real *at, tally_samples s,
                                           tally_real *g, tally_listener l);

#endif
