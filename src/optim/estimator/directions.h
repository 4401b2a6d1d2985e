/* directions.h — a gradient estimate from directional derivatives along shared random
 * directions.
 *
 *     g <- (1 / q) sum over j < q of (derivative along u_j) u_j
 *
 * Unbiased if the u_j have mean 0 and covariance I; its variance is about length / q
 * times |g|^2.  Ranks that exchange only the derivatives send 8 bytes for each. */

#ifndef TALLY_OPTIM_ESTIMATOR_DIRECTIONS_H
#define TALLY_OPTIM_ESTIMATOR_DIRECTIONS_H

#include "tally/estimator.h"

#include "base/allocation.h"
#include "kernels/random/random.h"

/* The `inner` of these estimators. */
typedef struct estimator_directions {
    size_t count;
    tally_arena memory; /* owns the arrays */
    double *derivative;
    tally_real *u;       /* the current direction */
    tally_real *scratch; /* same length; for the caller */
    tally_score score;   /* for the caller: of the current step */
} estimator_directions;

/* count: directions per step.  Returns TALLY_UNSUPPORTED for an objective that has
 * running statistics and is no network, since only its gradient updates them. */
tally_status estimator_directions_open(tally_estimator *e, uint64_t count);
void estimator_directions_close(tally_estimator *e);

/* u[0..n) <- independent random signs, 64 from each random number, starting at index `first`. */
void estimator_draw_signs(uint64_t seed, tally_purpose purpose, uint64_t step,
                          uint64_t first, size_t n, tally_real *u);

/* d->u <- direction `number` of a step. */
void estimator_directions_draw(const tally_estimator *e, uint64_t step, size_t number);

/* *derivative <- the derivative along d->u of s.weight times the summed loss at
 * `at`. */
typedef tally_status estimator_derivative(tally_estimator *e, const tally_real *at,
                                          tally_samples s, double *derivative);

/* Computes g as above and notifies l. */
tally_status estimator_directions_estimate(tally_estimator *e,
                                           estimator_derivative *derivative,
                                           const tally_real *at, tally_samples s,
                                           tally_real *g, tally_listener l);

/* g <- g + the projection onto v of the gradient at `at`. */
tally_status estimator_add_projection(const tally_estimator *e, const tally_real *at,
                                      tally_samples s, const tally_real *v,
                                      tally_real *g);

/* Adds the loss at `at` to *score.  A model with running statistics runs in training mode,
 * and updates them if `at` is the center: the step's own weights. */
tally_status estimator_loss(const tally_estimator *e, const tally_real *at,
                            tally_samples s, bool is_center, tally_score *score);

#endif
