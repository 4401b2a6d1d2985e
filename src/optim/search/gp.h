/* gp.h — a Gaussian process: what a function may be like between places where it is
 * known.
 *
 *     k(x, x') = (1 + a + a^2/3) exp(-a),   a^2 = 5 sum_d ((x_d - x'_d) / length_d)^2
 *
 * the Matern 5/2 kernel, with a length for each coordinate and some noise (Rasmussen and
 * Williams, Gaussian Processes for Machine Learning, 2006, chapters 2 and 4). */

#ifndef TALLY_OPTIM_SEARCH_GP_H
#define TALLY_OPTIM_SEARCH_GP_H

#include "optim/search/range.h"

#include <stddef.h>

/* Zero-initialise; dims and words are set. */
typedef struct tally_gp {
    size_t dims;
    bool words[TALLY_RANGES_MOST];   /* coordinates that are the same or differ */
    size_t count, capacity;          /* places that are known */
    double *x, *y, *factor, *solved; /* owned: places, values, L of K = L L', K^-1 y */
    double *scratch;                 /* owned: a row */
    double length[TALLY_RANGES_MOST], noise; /* noise: its variance, of the process's */
    double mean, scale;
} tally_gp;

/* Chooses lengths and noise: those that make the values likeliest, held by a weak prior.
 * x: n places, y: their values.  Returns TALLY_MEMORY. */
tally_status tally_gp_fit(tally_gp *p, const double *x, const double *y, size_t n);

/* p <- given these values, with the lengths that it has. */
tally_status tally_gp_condition(tally_gp *p, const double *x, const double *y,
                                size_t n);

/* The mean there; *deviation <- how far off it may be; NULL: nobody asks. */
double tally_gp_predict(const tally_gp *p, const double *x, double *deviation);

void tally_gp_close(tally_gp *p);

#endif
