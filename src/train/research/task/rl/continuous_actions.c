/* continuous_actions.c — a Gaussian action of dimension n: z holds the means m, then
 * the log standard deviations s.
 *
 *     e = (a - m) / e^s
 *     log p = -sum e^2 / 2 + s + log(2 pi) / 2
 *     d log p / dm = e / e^s,   d log p / ds = e^2 - 1
 *     F = diag(1 / e^2s, 2)
 *     KL = sum t - s + (e^2s + (m - l)^2) / (2 e^2t) - 1/2      to means l, deviations t */

#include "train/research/task/rl/action.h"

#include <math.h>

static size_t outputs(size_t n)
{
    return 2 * n;
}

static void draw(const tally_real *z, size_t n, tally_chance *chance, double *action)
{
    for (size_t i = 0; i < n; i++)
        action[i] = (double)z[i] + exp((double)z[n + i]) * tally_chance_normal(chance);
}

static double density(const tally_real *z, size_t n, const double *action)
{
    const double half_log_turn = 0.9189385332046727;
    double sum = 0;

    for (size_t i = 0; i < n; i++) {
        double e = (action[i] - (double)z[i]) * exp(-(double)z[n + i]);

        sum -= e * e / 2 + (double)z[n + i] + half_log_turn;
    }
    return sum;
}

static void score(const tally_real *z, size_t n, const double *action, double weight,
                  tally_real *dz)
{
    for (size_t i = 0; i < n; i++) {
        double inverse = exp(-(double)z[n + i]),
               e = (action[i] - (double)z[i]) * inverse;

        dz[i] = (tally_real)(weight * e * inverse);
        dz[n + i] = (tally_real)(weight * (e * e - 1));
    }
}

static double slope(const tally_real *z, size_t n, const double *action,
                    const tally_real *dz)
{
    double sum = 0;

    for (size_t i = 0; i < n; i++) {
        double inverse = exp(-(double)z[n + i]),
               e = (action[i] - (double)z[i]) * inverse;

        sum += e * inverse * (double)dz[i] + (e * e - 1) * (double)dz[n + i];
    }
    return sum;
}

static void fisher(const tally_real *z, size_t n, double weight, tally_real *dz)
{
    for (size_t i = 0; i < n; i++) {
        dz[i] *= (tally_real)(weight * exp(-2 * (double)z[n + i]));
        dz[n + i] *= (tally_real)(2 * weight);
    }
}

static double divergence(const tally_real *z, const tally_real *to, size_t n)
{
    double sum = 0;

    for (size_t i = 0; i < n; i++) {
        double s = (double)z[n + i], t = (double)to[n + i],
               apart = (double)z[i] - (double)to[i];

        sum += t - s + (exp(2 * s) + apart * apart) / (2 * exp(2 * t)) - 0.5;
    }
    return sum;
}

const policy_action policy_continuous = {outputs, draw,   density,   score,
                                         slope,   fisher, divergence};
