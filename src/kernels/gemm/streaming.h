/* streaming.h — matrix multiplication that streams the weights without packing them. */

#ifndef TALLY_KERNELS_GEMM_STREAMING_H
#define TALLY_KERNELS_GEMM_STREAMING_H

#include "kernels/gemm/gemm.h"

/* Computes a TALLY_NT multiplication, or returns false with c unchanged: out of memory,
 * tally_real is double, or the build lacks AVX2.  Thread-safe. */
typedef bool tally_stream(const tally_gemm *g);

tally_stream tally_stream_nt, tally_stream_nt_avx2, tally_stream_nt_avx512;

#endif
