/* madd.h — the inner step of the int16 kernels on x86 without VNNI. */

#ifndef TALLY_KERNELS_GEMM_PACKED_MADD_H
#define TALLY_KERNELS_GEMM_PACKED_MADD_H

#include "kernels/vector/fma.h"

#ifdef __AVX2__

typedef int32_t tally_pairs __attribute__((vector_size(TALLY_LANES_BYTES)));

/* In each word, sum[v] += the dot product of the pairs of a and b[v].  In assembly, or GCC spills
 * the sums; the same text serves both register widths. */
INLINE void tally_add_pair_products(tally_pairs a, const tally_pairs b[2],
                                    tally_pairs sum[2])
{
    tally_pairs t;

    __asm__ volatile("vpmaddwd %4, %3, %2\n vpmaddwd %5, %3, %3\n"
                     "vpaddd %2, %0, %0\n vpaddd %3, %1, %1"
                     : "+v"(sum[0]), "+v"(sum[1]), "=&v"(t), "+&v"(a)
                     : "v"(b[0]), "v"(b[1]));
}

#endif

#endif
