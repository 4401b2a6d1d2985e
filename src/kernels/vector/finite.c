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

bool tally_finite_all(const tally_real *v, size_t n)
{
    word seen = 0;

    for (size_t i = 0; i < n; i++) {
        word bits;

        memcpy(&bits, v + i, sizeof bits);
        seen |= (bits & magnitude) + (magnitude + 1 - infinity);
    }
    return (seen & ~magnitude) == 0;
}
