/* scalar_adam.h — Adam with PyTorch's defaults, for the few parameters that a method
 * learns beside the weights of the run.  Kingma and Ba 2015, arXiv:1412.6980. */

#ifndef TALLY_OPTIM_SCALAR_ADAM_H
#define TALLY_OPTIM_SCALAR_ADAM_H

#include "tally/layout.h"

#include "kernels/vector/elementary.h"

#include <math.h>

typedef struct scalar_adam {
    double rate, second; /* with the bias corrections of one step */
} scalar_adam;

/* step: from 1. */
static inline scalar_adam scalar_adam_at(double rate, double step)
{
    return (scalar_adam){rate / (1 - tally_math_pow(0.9, step)),
                         1 / (1 - tally_math_pow(0.999, step))};
}

/* Updates the moments of a parameter with gradient g; returns what to subtract from it. */
static inline tally_real scalar_adam_step(scalar_adam a, double g, tally_real *m,
                                          tally_real *v)
{
    *m = (tally_real)(0.9 * (double)*m + 0.1 * g);
    *v = (tally_real)(0.999 * (double)*v + 0.001 * g * g);
    return (tally_real)(a.rate * (double)*m / (sqrt(a.second * (double)*v) + 1e-8));
}

#endif
