/* discrete_actions.c — a categorical distribution over n discrete actions.
 *
 *     p_k = e^z_k / sum_j e^z_j
 *     d log p_a / dz = (k is a) - p,   F = diag(p) - p p^T,   KL = sum p log(p / q) */

#include "train/research/task/rl/action.h"

#include <math.h>

static size_t outputs(size_t n)
{
    return n;
}

/* The log of the sum of e^z. */
static double total(const tally_real *z, size_t n)
{
    double top = (double)z[0], sum = 0;

    for (size_t k = 1; k < n; k++)
        top = fmax(top, (double)z[k]);
    for (size_t k = 0; k < n; k++)
        sum += exp((double)z[k] - top);
    return top + log(sum);
}

static void draw(const tally_real *z, size_t n, tally_chance *chance, double *action)
{
    double all = total(z, n), left = tally_chance_uniform(chance);
    size_t k = 0;

    while (k + 1 < n && (left -= exp((double)z[k] - all)) >= 0)
        k++;
    *action = (double)k;
}

static double density(const tally_real *z, size_t n, const double *action)
{
    return (double)z[(size_t)*action] - total(z, n);
}

static void score(const tally_real *z, size_t n, const double *action, double weight,
                  tally_real *dz)
{
    double all = total(z, n);

    for (size_t k = 0; k < n; k++)
        dz[k] = (tally_real)(-weight * exp((double)z[k] - all));
    dz[(size_t)*action] += (tally_real)weight;
}

static double slope(const tally_real *z, size_t n, const double *action,
                    const tally_real *dz)
{
    double all = total(z, n), mean = 0;

    for (size_t k = 0; k < n; k++)
        mean += exp((double)z[k] - all) * (double)dz[k];
    return (double)dz[(size_t)*action] - mean;
}

static void fisher(const tally_real *z, size_t n, double weight, tally_real *dz)
{
    double all = total(z, n), mean = 0;

    for (size_t k = 0; k < n; k++)
        mean += exp((double)z[k] - all) * (double)dz[k];
    for (size_t k = 0; k < n; k++)
        dz[k] = (tally_real)(weight * exp((double)z[k] - all) * ((double)dz[k] - mean));
}

static double divergence(const tally_real *z, const tally_real *to, size_t n)
{
    double all = total(z, n), other = total(to, n), sum = 0;

    for (size_t k = 0; k < n; k++) {
        double log_p = (double)z[k] - all;

        sum += exp(log_p) * (log_p - ((double)to[k] - other));
    }
    return sum;
}

const policy_action policy_discrete = {outputs, draw,   density,   score,
                                       slope,   fisher, divergence};
