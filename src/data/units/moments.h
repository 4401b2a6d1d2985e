/* moments.h — a mean and a variance that can be merged.
 *
 * Chan, Golub and LeVeque, Updating Formulae and a Pairwise Algorithm for Computing Sample
 * Variances, 1979. */

#ifndef TALLY_DATA_UNITS_MOMENTS_H
#define TALLY_DATA_UNITS_MOMENTS_H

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

#endif
