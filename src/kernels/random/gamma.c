/* gamma.c — samples of the gamma distribution.
 *
 *     Gamma(a) = d v,  d = a - 1/3,  v = (1 + z / sqrt(9 d))^3,  z normal, a >= 1
 *                accepted if ln u < z^2/2 + d - d v + d ln v: 95 % are
 *     Gamma(a) = Gamma(a + 1) u^(1/a),  a < 1
 *
 * Marsaglia and Tsang, A Simple Method for Generating Gamma Variables, 2000.  It works in
 * logarithms, so that small shapes do not round to 0. */

#include "kernels/random/gamma.h"

#include "kernels/vector/elementary.h"

#include <math.h>

enum { TRIES = 31 }; /* random numbers repeat after this many, in practice never */

double tally_random_log_gamma(uint64_t seed, tally_purpose purpose, uint64_t step,
                              uint64_t first, double alpha)
{
    double a = alpha < 1 ? alpha + 1 : alpha, d = a - 1.0 / 3, c = 1 / sqrt(9 * d);

    for (uint64_t tries = 0;; tries++) {
        uint64_t index = first + 2 * (tries % TRIES);
        double normal[2], u, v;

        tally_random_normal(seed, purpose, step, index, normal);
        u = tally_random_uniform(seed, purpose, step, index + 1);
        v = tally_math_pow(1 + c * normal[0], 3);
        if (1 + c * normal[0] <= 0 || tally_math_log(u) >= normal[0] * normal[0] / 2 +
                                                               d - d * v +
                                                               d * tally_math_log(v))
            continue;
        u = tally_random_uniform(seed, purpose, step, first + 63);
        return tally_math_log(d * v) + (alpha < 1 ? tally_math_log(1 - u) / alpha : 0);
    }
}
