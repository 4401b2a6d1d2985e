/* prefetch.h — software prefetching during compute-bound loops.
 *
 * The hardware prefetcher follows the current reads, so it idles while a loop works on
 * one cached image, and the loop then stalls on the next.  The loops therefore request
 * the next image here, a few cache lines at a time. */

#ifndef TALLY_KERNELS_VECTOR_PREFETCH_H
#define TALLY_KERNELS_VECTOR_PREFETCH_H

#include "tally/layout.h"

/* Values [at, end) of an array will be needed soon. */
typedef struct tally_prefetch {
    const tally_real *array;
    size_t at, end;
} tally_prefetch;

/* Prefetches the next `lines` cache lines of both ranges into L2. */
static inline void tally_prefetch_next(tally_prefetch a[2], size_t lines)
{
    const size_t line = 64 / sizeof(tally_real);

    for (int i = 0; i < 2; i++) {
        if (a[i].at + lines * line > a[i].end) continue;
        for (size_t k = 0; k < lines; k++)
            __builtin_prefetch(a[i].array + a[i].at + k * line, 0, 2);
        a[i].at += lines * line;
    }
}

/* Prefetches a line and takes it from the caches of other cores.  Every CPU with AVX2 accepts
 * the instruction. */
static inline void tally_prefetch_for_write(const void *at)
{
#ifdef __AVX2__
    __asm__("prefetchw %0" : : "m"(*(const char *)at));
#else
    __builtin_prefetch(at, 1);
#endif
}

#endif
