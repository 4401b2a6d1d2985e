/* soft.c — soft thresholding, the proximal operator of the L1 penalty.
 *
 *     P(w) = strength sum_i |w_i|
 *     w_i <- sign(w_i) max(|w_i| - rate strength, 0)
 *
 * Tibshirani, Regression Shrinkage and Selection via the Lasso, 1996; with gradient
 * descent, `--optimizer sgd`, it is ISTA, with `--optimizer nesterov:form=convex`
 * FISTA: Beck and Teboulle, A Fast Iterative Shrinkage-Thresholding Algorithm for
 * Linear Inverse Problems, 2009. */

#include "optim/prox/prox.h"

#include <stddef.h>

typedef struct soft {
    double strength;
} soft;

static const tally_option options[] = {TALLY_OPTION(REAL, soft, strength, "1e-4",
                                                    "[0, inf)",
                                                    "coefficient of the L1 penalty"),
                                       TALLY_END};

static void each(const void *opened, double rate, size_t count, tally_real *w)
{
    const soft *o = opened;
    const tally_real threshold = (tally_real)(rate * o->strength);

    for (size_t i = 0; i < count; i++) {
        tally_real above = w[i] > threshold ? w[i] - threshold : 0;

        w[i] = w[i] < -threshold ? w[i] + threshold : above;
    }
}

const tally_prox_ops tally_prox_soft = {
    .about = {.name = "soft",
              .brief = "soft thresholding: the L1 proximal operator, gives exact zeros",
              .paper = "Beck and Teboulle 2009",
              .options = options,
              .options_size = sizeof(soft)},
    .each = each,
};
