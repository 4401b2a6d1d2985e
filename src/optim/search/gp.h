/* gp.h — Gaussian process regression.
 *
 *     k(x, x') = (1 + a + a^2/3) exp(-a),   a^2 = 5 sum_d ((x_d - x'_d) / length_d)^2
 *
 * the Matern 5/2 kernel, with a length scale per coordinate and observation noise
 * (Rasmussen and Williams, Gaussian Processes for Machine Learning, 2006, chapters 2
 * and 4). */

#ifndef TALLY_OPTIM_SEARCH_GP_H
#define TALLY_OPTIM_SEARCH_GP_H

#include "optim/search/range.h"

#include <stddef.h>

/* Zero-initialize it and set dims and words. */
typedef struct tally_gp {
    size_t dims;
    bool words[TALLY_RANGES_MOST];   /* categorical coordinates: equal or different */
    size_t count, capacity;          /* observations */
    double *x, *y, *factor, *solved; /* owned: points, values, L of K = L L', K^-1 y */
    double *scratch;                 /* owned: a row */
    double length[TALLY_RANGES_MOST],
        noise; /* noise: variance relative to the signal's */
    double mean, scale;
} tally_gp;

/* Fits the length scales and noise by maximum likelihood with a weak prior.  x: n
 * points, y: their values.  Returns TALLY_MEMORY. */
tally_status tally_gp_fit(tally_gp *p, const double *x, const double *y, size_t n);

/* Conditions on these observations with the current length scales. */
tally_status tally_gp_condition(tally_gp *p, const double *x, const double *y,
                                size_t n);

/* Returns the posterior mean at x; *deviation (optional) <- the standard deviation. */
double tally_gp_predict(const tally_gp *p, const double *x, double *deviation);

void tally_gp_close(tally_gp *p);

#endif
