/* hard.c — hard thresholding, the proximal operator of the L0 penalty.
 *
 *     P(w) = strength times the number of weights that are not 0
 *     w_i <- w_i where w_i^2 > 2 rate strength, else 0
 *
 * Blumensath and Davies, Iterative Thresholding for Sparse Approximations, 2008.  P is
 * not convex, so the result depends on the initial weights. */

#include "optim/prox/prox.h"

#include <stddef.h>

typedef struct hard {
    double strength;
} hard;

static const tally_option options[] = {TALLY_OPTION(REAL, hard, strength, "1e-5",
                                                    "[0, inf)",
                                                    "coefficient of the L0 penalty"),
                                       TALLY_END};

static void each(const void *opened, double rate, size_t count, tally_real *w)
{
    const hard *o = opened;
    const tally_real threshold = (tally_real)(2 * rate * o->strength);

    for (size_t i = 0; i < count; i++)
        w[i] = w[i] * w[i] > threshold ? w[i] : 0;
}

const tally_prox_ops tally_prox_hard = {
    .about = {.name = "hard",
              .brief = "hard thresholding: sets small weights to zero",
              .paper = "Blumensath and Davies 2008",
              .options = options,
              .options_size = sizeof(hard)},
    .each = each,
};
