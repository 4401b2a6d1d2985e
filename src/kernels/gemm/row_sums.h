/* row_sums.h — a b and a^T b for the backward pass of a small batch, skipping the zeros of a. */

#ifndef TALLY_KERNELS_GEMM_ROW_SUMS_H
#define TALLY_KERNELS_GEMM_ROW_SUMS_H

#include "kernels/gemm/gemm.h"

/* Computes a TALLY_NN or TALLY_TN multiplication without a bias, or returns false with c unchanged:
 * the sums are empty, tally_real is double, or the build lacks AVX2.  Thread-safe. */
typedef bool tally_row_sums_loop(const tally_gemm *g);

tally_row_sums_loop tally_row_sums, tally_row_sums_avx2, tally_row_sums_avx512;

#endif
