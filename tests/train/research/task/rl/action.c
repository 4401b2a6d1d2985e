/* action.c — slopes of densities and divergences, against differences. */

#include "train/research/task/rl/action.h"

#include "support/expect.h"

#include <math.h>

enum { VALUES = 6 };

static const tally_real z[VALUES] = {0.3f, -0.4f, 0.8f, 0.1f, -0.2f, 0.25f},
                        v[VALUES] = {0.5f, 1, -0.75f, 0.25f, 0.5f, -1};

static void move(double by, tally_real to[VALUES])
{
    for (int i = 0; i < VALUES; i++)
        to[i] = z[i] + (tally_real)by * v[i];
}

/* Two-sided differences of step h are off by about h^2, and by rounding over h or h^2. */
static void check(const policy_action *a, size_t n, const double *action)
{
    const bool fine = sizeof(tally_real) == sizeof(double);
    const double h = fine ? 1e-4 : 0.03125, tolerance = fine ? 1e-6 : 5e-3;
    tally_real up[VALUES], down[VALUES], score[VALUES], product[VALUES];
    double slope = 0, curve = 0;

    move(h, up);
    move(-h, down);
    a->score(z, n, action, 1, score);
    for (size_t i = 0; i < a->outputs(n); i++)
        slope += (double)score[i] * (double)v[i], product[i] = v[i];
    cr_assert(epsilon_eq(dbl, slope, a->slope(z, n, action, v), 1e-5));
    cr_assert(epsilon_eq(dbl, slope,
                         (a->log(up, n, action) - a->log(down, n, action)) / (2 * h),
                         tolerance));
    a->fisher(z, n, 1, product);
    for (size_t i = 0; i < a->outputs(n); i++)
        curve += (double)product[i] * (double)v[i];
    cr_assert(epsilon_eq(dbl, a->divergence(z, z, n), 0, 1e-12));
    cr_assert(epsilon_eq(
        dbl, curve, (a->divergence(z, up, n) + a->divergence(z, down, n)) / (h * h),
        tolerance * curve));
}

Test(action, slopes_of_words_are_those_of_their_density)
{
    check(&policy_discrete, VALUES, (double[]){2});
}

Test(action, slopes_of_numbers_are_those_of_their_density)
{
    check(&policy_continuous, VALUES / 2, (double[]){0.5, -1, 2});
}
