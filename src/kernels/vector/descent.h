/* descent.h — the steps of the optimizers sgd and nesterov for one weight, which a GPU also takes.
 *
 * l2 and shrink are those of optim/optimizer/decay.h. */

#ifndef TALLY_KERNELS_VECTOR_DESCENT_H
#define TALLY_KERNELS_VECTOR_DESCENT_H

#include "tally/layout.h"

/* Returns the next w. */
static inline tally_real tally_sgd_step(tally_real w, tally_real g, tally_real rate,
                                        tally_real l2, tally_real shrink)
{
    return w - (shrink * w + rate * (g + l2 * w));
}

/* g at w + ahead m,  m <- keep m + gain g,  w <- w - step m - lead g: every form. */
typedef struct tally_nesterov_weights {
    tally_real ahead, keep, gain, step, lead;
} tally_nesterov_weights;

static inline tally_nesterov_weights tally_nesterov_buffer(tally_real beta,
                                                           tally_real rate)
{
    const tally_nesterov_weights a = {0, beta, 1, rate * beta, rate};

    return a;
}

/* Updates m, and returns the next w. */
static inline tally_real tally_nesterov_step(tally_nesterov_weights a, tally_real w,
                                             tally_real g, tally_real *m, tally_real l2,
                                             tally_real shrink)
{
    const tally_real slope = g + l2 * (w + a.ahead * *m);

    *m = a.keep * *m + a.gain * slope;
    return w - (shrink * w + a.step * *m + a.lead * slope);
}

#endif
