/* double_tiles.h — BLAS products, in gemm.c, of tiles of one matrix of doubles.
 * Its rows are `stride` apart.  The caller limits OpenMP's threads. */

#ifndef TALLY_KERNELS_GEMM_DOUBLE_TILES_H
#define TALLY_KERNELS_GEMM_DOUBLE_TILES_H

#include "kernels/gemm/gemm.h"

/* c <- c - a b'; if a is b, only in the lower triangle. */
void tally_tile_subtract(tally_product p, size_t stride, const double *a,
                         const double *b, double *c);

/* c <- c l, or c l' if transposed, for a lower triangular l. */
void tally_tile_multiply_lower(tally_product p, size_t stride, const double *l,
                               bool transposed, double *c);

#endif
