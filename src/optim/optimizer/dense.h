/* dense.h — a dense inverse Hessian, for bfgs and sr1. */

#ifndef TALLY_OPTIM_OPTIMIZER_DENSE_H
#define TALLY_OPTIM_OPTIMIZER_DENSE_H

#include "optim/optimizer/quasi_newton.h"

/* "pairs" and "h". */
extern const tally_slot tally_dense_slots[];

tally_status tally_dense_open(tally_rule *r);

/* H <- factor I */
void tally_dense_scale(tally_rule *r, double factor);

/* to <- sign H v, sign = 1 or -1 */
void tally_dense_times(const tally_rule *r, double sign, const tally_real *v,
                       tally_real *to);

tally_real *tally_dense_row(const tally_rule *r, size_t i);

/* The `direction` of a tally_curvature: d <- -H g, or -g before the first pair. */
void tally_dense_direction(tally_rule *r, const tally_real *g, tally_real *d);

#endif
