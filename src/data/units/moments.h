/* moments.h — a mean and a variance that can be merged.
 *
 * Chan, Golub and LeVeque, Updating Formulae and a Pairwise Algorithm for Computing Sample
 * Variances, 1979. */

#ifndef TALLY_DATA_UNITS_MOMENTS_H
#define TALLY_DATA_UNITS_MOMENTS_H

#include "data/schema.h"

#include <math.h>

/* A zeroed struct has no values. */
typedef struct tally_mean_variance {
    double count, mean, variance;
} tally_mean_variance;

static inline void tally_mean_variance_merge(tally_mean_variance *m,
                                             tally_mean_variance more)
{
    if (!(more.count > 0)) return;
    const double share = more.count / (m->count + more.count),
                 distance = more.mean - m->mean;

    m->count += more.count;
    m->mean += share * distance;
    m->variance = (1 - share) * m->variance + share * more.variance +
                  (1 - share) * share * distance * distance;
}

static inline tally_mean_variance tally_mean_variance_of(const double *x, size_t n)
{
    double sum = 0, squares = 0;

    if (n == 0) return (tally_mean_variance){0};
    for (size_t i = 0; i < n; i++)
        sum += x[i];
    const double mean = sum / (double)n;

    for (size_t i = 0; i < n; i++)
        squares += (x[i] - mean) * (x[i] - mean);
    return (tally_mean_variance){(double)n, mean, squares / (double)n};
}

/* x with four significant bits, for what is sent of a few values. */
double tally_round_coarsely(double x);

/* *m <- that of the values of all hosts (blocks/hosts.h).  Collective. */
tally_status tally_mean_variance_of_hosts(tally_mean_variance *m);

static inline void tally_target_standardize(tally_column *c, tally_mean_variance m)
{
    c->from = c->empty = m.mean;
    c->by = m.variance > 0 ? sqrt(m.variance) : 1;
}

#endif
