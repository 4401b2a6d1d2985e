/* elementary.h — elementary functions of one number, for whatever affects the weights.
 *
 * The last bit of the C library's depends on its version and on the CPU.  In the mode of
 * kernels/machine/reproducible.h these are SLEEF's (see lanes.h), and otherwise the C library's. */

#ifndef TALLY_KERNELS_VECTOR_ELEMENTARY_H
#define TALLY_KERNELS_VECTOR_ELEMENTARY_H

#include "tally/layout.h"

double tally_math_exp(double x);
double tally_math_log(double x);
double tally_math_log2(double x);
double tally_math_log1p(double x);
double tally_math_pow(double x, double y);
double tally_math_sin(double x);
double tally_math_cos(double x);
double tally_math_asinh(double x);
double tally_math_erfc(double x);
double tally_math_hypot(double x, double y);
void tally_math_sincos(double x, double *sine, double *cosine);
tally_real tally_math_pow_real(tally_real x, tally_real y);

#endif
