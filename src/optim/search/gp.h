/* gp.h — Gaussian process regression.
 *
 *     k(x, x') = (1 + a + a^2/3) exp(-a),   a^2 = 5 sum_d ((x_d - x'_d) / length_d)^2
 *
 * the Matern 5/2 kernel, with a length scale per coordinate and observation noise
 * (Rasmussen and Williams, Gaussian Processes for Machine Learning, 2006, chapters 2
 * and 4). */

#ifndef TALLY_OPTIM_SEARCH_GP_H
#define TALLY_OPTIM_SEARCH_GP_H

#include "base/allocation.h"
#include "optim/search/search.h"

typedef struct tally_gp {
    size_t dims;
    const tally_range *ranges; /* categorical coordinates are equal or different */
    size_t count;              /* observations */
    double *x, *y, *factor, *solved; /* points, values, L of K = L L', K^-1 y */
    double *scratch;                 /* a row */
    double length[TALLY_RANGES_MOST],
        noise; /* noise: variance relative to the signal's */
    double mean, scale;
} tally_gp;

/* Observes the finished trials of s.  The arrays come from `a`, and have room for the
 * running trials too.  Returns TALLY_MEMORY. */
tally_status tally_gp_open(tally_gp *p, const tally_search *s, tally_arena *a);

/* Fits the length scales and noise by maximum likelihood with a weak prior. */
tally_status tally_gp_fit(tally_gp *p);

/* Conditions on the observations with the current length scales. */
tally_status tally_gp_condition(tally_gp *p);

/* Returns the posterior mean at x; *deviation (optional) <- the standard deviation. */
double tally_gp_predict(const tally_gp *p, const double *x, double *deviation);

#endif
