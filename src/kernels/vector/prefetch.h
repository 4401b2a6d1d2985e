/* prefetch.h — memory that is fetched while sums are taken of what the cache has.
 *
 * A processor fetches ahead of what is being read, and so rests while a product works on
 * one picture; then the product waits for the next.  Loops ask for it here, line by line. */

#ifndef TALLY_KERNELS_VECTOR_PREFETCH_H
#define TALLY_KERNELS_VECTOR_PREFETCH_H

#include "tally/layout.h"

/* Values [at, end) of an array are wanted soon. */
typedef struct tally_prefetch {
    const tally_real *array;
    size_t at, end;
} tally_prefetch;

/* The next lines of each, into the second cache. */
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

#endif
