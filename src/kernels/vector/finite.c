/* finite.c — tests the bits of numbers, which vectorizes where isfinite does not.
 *
 * A non-finite number has a magnitude at or above that of infinity, so adding the
 * distance from infinity to the sign bit carries into that bit.
 *
 * Compiled for each instruction set.  On AMD Zen 5, SSE2 reads 30 GB/s, and AVX-512 is
 * limited by the caches, at 60 to 120 GB/s. */

#include "kernels/vector/finite.h"

#include <stdint.h>
#include <string.h>

#ifdef TALLY_DOUBLE
typedef uint64_t word;
static const word magnitude = UINT64_MAX >> 1, infinity = (word)0x7ff << 52;
#else
typedef uint32_t word;
static const word magnitude = UINT32_MAX >> 1, infinity = (word)0xff << 23;
#endif

enum {
    BLOCK = 32
}; /* values: several vectors, whose tests do not wait for each other */

static inline word carry_of(const tally_real *x)
{
    word bits;

    memcpy(&bits, x, sizeof bits);
    return (bits & magnitude) + (magnitude + 1 - infinity);
}

/* From the end: a vector that was just written has that in the cache, and its next reader finds
 * the start there. */
bool tally_finite_all(const tally_real *v, size_t n)
{
    word seen = 0, lanes[BLOCK] = {0};

    for (; n % BLOCK; n--)
        seen |= carry_of(v + n - 1);
    for (; n > 0; n -= BLOCK)
        for (size_t k = 0; k < BLOCK; k++)
            lanes[k] |= carry_of(v + n - BLOCK + k);
    for (size_t k = 0; k < BLOCK; k++)
        seen |= lanes[k];
    return (seen & ~magnitude) == 0;
}
