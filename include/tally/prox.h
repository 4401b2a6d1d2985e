/* prox.h — what is done to weights after each step: penalties by their closed form, which
 * makes exact zeros, and constraints.
 *
 *     w <- the x that minimises  rate P(x) + 1/2 |x - w|^2 */

#ifndef TALLY_PROX_H
#define TALLY_PROX_H

#include "tally/layout.h"

#ifdef __cplusplus
extern "C" {
#endif

/* What weights belong together, for members with a `group`: those of one output of a
 * layer, those that leave one input, or all of a tensor. */
typedef enum tally_prox_of {
    TALLY_PROX_ROW,
    TALLY_PROX_COLUMN,
    TALLY_PROX_TENSOR
} tally_prox_of;

typedef struct tally_prox_ops {
    tally_about about;
    /* One of the two: for `count` weights that do not see each other; for one group,
     * w[0], w[stride] ..., whose options begin with an int, a tally_prox_of. */
    void (*each)(const void *options, double rate, size_t count, tally_real *w);
    void (*group)(const void *options, double rate, size_t count, size_t stride,
                  tally_real *w);
} tally_prox_ops;

typedef struct tally_prox {
    const tally_prox_ops *ops; /* NULL: nothing is done */
    void *options;             /* owned */
} tally_prox;

TALLY_API tally_status tally_register_prox(const tally_prox_ops *ops);

/* Over all tensors that decay; p must have ops.  w: layout->length values.  Local. */
TALLY_API void tally_prox_apply(const tally_prox *p, const tally_layout *layout,
                                double rate, tally_real *w);

#ifdef __cplusplus
}
#endif
#endif
