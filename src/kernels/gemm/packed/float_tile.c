/* float_tile.c — the microkernel of tile.h for floats, with FMA where there is one. */

#include "kernels/gemm/packed/tile.h"

INLINE void accumulate(words a, const words b[VECTORS], words sum[VECTORS])
{
    UNROLLED
    for (size_t v = 0; v < VECTORS; v++) {
        floats x = (floats)a, y = (floats)b[v];

#if defined(TALLY_EMULATED_AVX512) /* in tests, where no register has this width */
        sum[v] = (words)_mm512_fmadd_ps(x, y, (floats)sum[v]);
#elif defined(__FMA__) /* in assembly, or GCC spills the sums */
        __asm__ volatile("vfmadd231ps %2, %1, %0" : "+v"(sum[v]) : "v"(x), "v"(y));
#elif defined(__aarch64__)
        sum[v] = (words)vfmaq_f32((floats)sum[v], x, y);
#else
        sum[v] = (words)(x * y + (floats)sum[v]);
#endif
    }
}

INLINE floats value_of(words sum, const float *scale_a, const float *scale_b)
{
    (void)scale_a, (void)scale_b;
    return (floats)sum;
}

const tally_packed_kernel tally_float_kernel = {"float", ROWS, COLUMNS, false,
                                                multiply};
