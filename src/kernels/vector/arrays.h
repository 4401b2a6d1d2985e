/* arrays.h — the simplest loops over whole arrays, on all threads that they are worth. */

#ifndef TALLY_KERNELS_VECTOR_ARRAYS_H
#define TALLY_KERNELS_VECTOR_ARRAYS_H

#include "tally/layout.h"

/* y <- 0 */
void tally_vector_zero(size_t n, tally_real *y);

/* y <- x; they do not overlap. */
void tally_vector_copy(const tally_real *x, size_t n, tally_real *y);

/* y <- factor x; y may be x. */
void tally_vector_scale(tally_real factor, const tally_real *x, size_t n,
                        tally_real *y);

/* y <- y + factor x; they do not overlap. */
void tally_vector_add(tally_real factor, const tally_real *x, size_t n, tally_real *y);

/* y <- y + x[0] + ... + x[count - 1], in this order; x[i] is `stride` values after x[i - 1]. */
void tally_vector_add_each(const tally_real *x, size_t count, size_t stride, size_t n,
                           tally_real *y);

#endif
