/* Fast exponentials and the normal distribution, against the C library in double. */

#include "kernels/vector/normal_cdf.h"
#include "support/arrays.h"
#include "support/expect.h"

#include <math.h>

static tally_real first_of(tally_lanes v)
{
    return v[0];
}

static tally_real decay(double x)
{
    tally_lanes lanes = (tally_real)x - (tally_lanes){0};

    tally_lanes_exp_negative_each(false, 1, &lanes);
    return first_of(lanes);
}

Test(exp_negative, is_a_power_of_e_within_two_units)
{
    for (int i = 0; i < 6350; i++) {
        double x = -0.0137 * i;
        double want = exp((double)(tally_real)x);

        cr_assert(fabs((double)decay(x) / want - 1) <= 2 * REAL_EPSILON, "e^%g is %g",
                  x, (double)decay(x));
    }
}

Test(exp_negative, ends_in_zero_and_shows_nan)
{
    cr_assert(decay(-1e4) <= 0 && decay(-INFINITY) <= 0);
    cr_assert(isnan((double)decay(NAN)));
}

/* 8e-8 is the formula's, the rest rounding of its seven terms. */
Test(normal_cdf, is_the_normal_distribution)
{
    const double most = (REAL_EPSILON > 1e-10 ? 8e-8 : 0) + 4 * REAL_EPSILON;

    for (int i = 0; i < 1387; i++) {
        double x = (double)(tally_real)(0.0173 * i - 12);
        const tally_lanes lanes = repeat((tally_real)x);
        tally_normal_cdf p;
        double below = erfc(-x / sqrt(2)) / 2,
               density = exp(-x * x / 2) / sqrt(2 * M_PI);

        tally_lanes_normal_cdf(1, &lanes, &p);
        cr_assert(fabs((double)first_of(p.below) - below) <= most, "below %g: %g", x,
                  (double)first_of(p.below));
        cr_assert(fabs((double)first_of(p.density) - density) <= most, "at %g: %g", x,
                  (double)first_of(p.density));
    }
}
