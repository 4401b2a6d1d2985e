/* nonneg.c — non-negativity constraint.
 *
 *     w_i <- max(w_i, 0)
 *
 * The projection onto non-negative weights, as in Lee and Seung, Learning the Parts of
 * Objects by Non-negative Matrix Factorization, 1999.  Biases are unconstrained. */

#include "optim/prox/prox.h"

#include <stddef.h>

static void each(const void *options, double rate, size_t count, tally_real *w)
{
    (void)options;
    (void)rate;
    for (size_t i = 0; i < count; i++)
        w[i] = w[i] < 0 ? 0 : w[i];
}

const tally_prox_ops tally_prox_nonneg = {
    .about = {.name = "nonneg",
              .brief = "non-negativity constraint on the weights",
              .paper = "Lee and Seung 1999"},
    .each = each,
};
