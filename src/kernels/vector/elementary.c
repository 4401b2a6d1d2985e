/* elementary.c — elementary functions of one number, by SLEEF or the C library. */

#include "kernels/vector/elementary.h"

#include "kernels/machine/reproducible.h"

#include <math.h>
#include <sleef.h>

double tally_math_exp(double x)
{
    return tally_is_reproducible() ? Sleef_cinz_expd1_u10purec(x) : exp(x);
}

double tally_math_log(double x)
{
    return tally_is_reproducible() ? Sleef_cinz_logd1_u35purec(x) : log(x);
}

double tally_math_log2(double x)
{
    return tally_is_reproducible() ? Sleef_cinz_log2d1_u10purec(x) : log2(x);
}

double tally_math_log1p(double x)
{
    return tally_is_reproducible() ? Sleef_cinz_log1pd1_u10purec(x) : log1p(x);
}

double tally_math_pow(double x, double y)
{
    return tally_is_reproducible() ? Sleef_cinz_powd1_u10purec(x, y) : pow(x, y);
}

double tally_math_sin(double x)
{
    return tally_is_reproducible() ? Sleef_cinz_sind1_u35purec(x) : sin(x);
}

double tally_math_cos(double x)
{
    return tally_is_reproducible() ? Sleef_cinz_cosd1_u35purec(x) : cos(x);
}

double tally_math_asinh(double x)
{
    return tally_is_reproducible() ? Sleef_cinz_asinhd1_u10purec(x) : asinh(x);
}

double tally_math_erfc(double x)
{
    return tally_is_reproducible() ? Sleef_cinz_erfcd1_u15purec(x) : erfc(x);
}

double tally_math_hypot(double x, double y)
{
    return tally_is_reproducible() ? Sleef_cinz_hypotd1_u05purec(x, y) : hypot(x, y);
}

void tally_math_sincos(double x, double *sine, double *cosine)
{
    if (!tally_is_reproducible()) {
        *sine = sin(x);
        *cosine = cos(x);
        return;
    }
    const Sleef_double_2 both = Sleef_cinz_sincosd1_u35purec(x);

    *sine = both.x;
    *cosine = both.y;
}

tally_real tally_math_pow_real(tally_real x, tally_real y)
{
#ifndef TALLY_DOUBLE
    if (!tally_is_reproducible()) return powf(x, y);
#endif
    return (tally_real)tally_math_pow((double)x, (double)y);
}
