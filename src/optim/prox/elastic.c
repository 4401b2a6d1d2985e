/* elastic.c — the elastic net: soft thresholding and shrinkage.
 *
 *     P(w) = l1 sum_i |w_i| + l2 / 2 sum_i w_i^2
 *     w_i <- sign(w_i) max(|w_i| - rate l1, 0) / (1 + rate l2)
 *
 * Zou and Hastie, Regularization and Variable Selection via the Elastic Net, 2005.
 * With l1=0 it is ridge regression in closed form. */

#include "optim/prox/prox.h"

#include <stddef.h>

typedef struct elastic {
    double l1, l2;
} elastic;

static const tally_option options[] = {
    TALLY_OPTION(REAL, elastic, l1, "1e-4", "[0, inf)",
                 "coefficient of the L1 penalty"),
    TALLY_OPTION(REAL, elastic, l2, "1e-4", "[0, inf)",
                 "coefficient of the L2 penalty"),
    TALLY_END};

static void each(const void *opened, double rate, size_t count, tally_real *w)
{
    const elastic *o = opened;
    const tally_real threshold = (tally_real)(rate * o->l1);
    const tally_real factor = (tally_real)(1 / (1 + rate * o->l2));

    for (size_t i = 0; i < count; i++) {
        tally_real above = w[i] > threshold ? w[i] - threshold : 0;

        w[i] = factor * (w[i] < -threshold ? w[i] + threshold : above);
    }
}

const tally_prox_ops tally_prox_elastic = {
    .about = {.name = "elastic",
              .brief = "elastic net: soft thresholding and shrinkage",
              .paper = "Zou and Hastie 2005",
              .options = options,
              .options_size = sizeof(elastic)},
    .each = each,
};
