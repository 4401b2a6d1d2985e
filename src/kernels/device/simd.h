/* simd.h — the lanes of a kernel as those of a vector register.  warp.h has the same names.
 *
 * One thread has all lanes, and its own part of a block is the whole block. */

#ifndef TALLY_KERNELS_DEVICE_SIMD_H
#define TALLY_KERNELS_DEVICE_SIMD_H

#include "kernels/vector/sign_bits.h"

/* The threads that compute an item together, and the number of this one. */
enum { THREADS = 1, THREAD = 0 };

/* For this thread's values i in [from, to) of a block, which are own[k]. */
// NOLINTBEGIN(bugprone-macro-parentheses): it declares k and i
#define EACH_OWN(k, i, from, to)                                                       \
    for ([[maybe_unused]] size_t k = (from), i = k; k < (to); k++, i++)
// NOLINTEND(bugprone-macro-parentheses)

/* Before a loop over the words of a block.  Unrolled, it would not fit into the cache of decoded instructions. */
#define WORDS_UNROLLED _Pragma("GCC unroll 1")

/* Whether a block should be loaded at once, before its values are used. */
static const bool LOADS_AHEAD = false;

/* Requests the bytes that lie `distance` after these, and need not exist. */
INLINE void prefetch_at(const void *at, size_t distance, size_t bytes)
{
    for (size_t line = 0; line < bytes; line += 64)
        __builtin_prefetch((const void *)((uintptr_t)at + distance + line), 0, 2);
}

/* A hardware prefetcher stops at the end of a page, and idles while a kernel works on a block in the cache. */
INLINE void prefetch_ahead(const void *at, size_t bytes)
{
    prefetch_at(at, PREFETCH_BYTES, bytes);
}

INLINE uint32_t threads_sum(uint32_t x)
{
    return x;
}

/* One bit for each thread, the lowest for the first. */
INLINE uint32_t threads_where(bool holds)
{
    return holds;
}

/* Makes the threads' earlier writes to memory visible to each other. */
INLINE void lanes_synchronize() {}

/* The values [at, at + TALLY_LANES) of a block. */
INLINE tally_lanes lanes_get(const tally_real *own, size_t at)
{
    return load(own + at);
}

INLINE void lanes_put(tally_lanes x, tally_real *own, size_t at)
{
    store(x, own + at);
}

INLINE tally_lanes_mask lanes_sign_bit()
{
    return (tally_lanes_mask) - (tally_lanes){0};
}

INLINE tally_lanes lanes_magnitude(tally_lanes x)
{
    return (tally_lanes)((tally_lanes_mask)x & ~lanes_sign_bit());
}

/* size is not negative. */
INLINE tally_lanes lanes_with_sign_of(tally_lanes size, tally_lanes x)
{
    return (tally_lanes)((tally_lanes_mask)size |
                         ((tally_lanes_mask)x & lanes_sign_bit()));
}

/* Adds the second half of the lanes to the first until one is left. */
INLINE tally_real lanes_sum(tally_lanes x)
{
    UNROLLED
    for (size_t half = TALLY_LANES / 2; half > 0; half /= 2) {
        /* With a vector here, GCC 16 emits longer code and a false warning. */
        tally_real other[TALLY_LANES];

        UNROLLED
        for (size_t lane = 0; lane < TALLY_LANES; lane++)
            other[lane] = x[lane ^ half];
        x += load(other);
    }
    return x[0];
}

#endif
