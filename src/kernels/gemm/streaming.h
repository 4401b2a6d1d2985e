/* streaming.h — products by weights that are read where they lie. */

#ifndef TALLY_KERNELS_GEMM_STREAMING_H
#define TALLY_KERNELS_GEMM_STREAMING_H

#include "kernels/gemm/gemm.h"

/* Computes a product of turn TALLY_NT, or returns false and leaves c as it was: no
 * memory, no floats, or compiled for less than AVX-512.  Any thread may call. */
typedef bool tally_stream(const tally_gemm *g);

tally_stream tally_stream_nt, tally_stream_nt_avx2, tally_stream_nt_avx512;

#endif
