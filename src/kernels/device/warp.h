/* warp.h — the lanes of a kernel as the 32 threads of a warp.  It takes the place of simd.h and of
 * kernels/vector/lanes.h, which describe these names.
 *
 * Thread t has the values t, t + 32 and so on of a block, so the warp's accesses are coalesced at any
 * alignment.  Scalars are the same in all threads. */

#ifndef TALLY_KERNELS_DEVICE_WARP_H
#define TALLY_KERNELS_DEVICE_WARP_H

#define KERNEL_ON_WARPS
#define TALLY_NUM_LANES_H

#ifdef __CUDACC_RTC__ /* NVRTC has no headers of the C library */
typedef int int32_t;
typedef unsigned short uint16_t;
typedef unsigned uint32_t;
typedef unsigned long long uint64_t;
#    ifdef TALLY_DOUBLE
typedef double tally_real;
#    else
typedef float tally_real;
#    endif
struct tally_span {
    size_t first, count;
};

int memcmp(const void *, const void *, size_t); /* for magnitudes.h; never called */
#    define INT32_MAX          0x7fffffff
#    define DBL_EPSILON        0x1p-52
#    define UINT64_C(x)        x##ULL
#    define le64toh(x)         (x)
#    define __builtin_ctzll(x) (__ffsll(x) - 1)
#    define __builtin_popcount __popc
#    define INLINE             static __forceinline__
#    define UNROLLED           _Pragma("unroll")
#else
#    include "tally/layout.h"

#    include <math.h>
#    include <stdint.h>
#    define INLINE static inline
#    define UNROLLED
#endif

#define KERNEL_FUNCTION INLINE void

#ifdef TALLY_DOUBLE
typedef long long tally_lane_bits;
#    define WARP_MATH(name) name
#else
typedef int32_t tally_lane_bits;
#    define WARP_MATH(name) name##f
#endif

typedef tally_real tally_lanes;
typedef bool tally_lanes_mask;

enum { TALLY_LANES = 32, TALLY_SIGN_VALUES = 32, TALLY_SIGN_VECTORS = 1, THREADS = 32 };

#define THREAD    (threadIdx.x % THREADS)
#define WARP_MASK 0xffffffffU

#define WORDS_UNROLLED UNROLLED
#define LOADS_AHEAD    true

/* The loop has a constant length, so that `own` stays in registers. */
// NOLINTBEGIN(bugprone-macro-parentheses)
#define EACH_OWN(k, i, from, to)                                                       \
    UNROLLED                                                                           \
    for (unsigned k = 0, i = THREAD; k < OWN_VALUES; k++, i += THREADS)                \
        if (i - (unsigned)(from) < (unsigned)(to) - (unsigned)(from))

// NOLINTEND(bugprone-macro-parentheses)

INLINE size_t least(size_t a, size_t b)
{
    return a < b ? a : b;
}

INLINE tally_lanes repeat(tally_real x)
{
    return x;
}

INLINE tally_lanes tally_lanes_load(const tally_real *x, size_t left)
{
    return THREAD < left ? x[THREAD] : 0;
}

INLINE void tally_lanes_store(tally_lanes v, tally_real *x, size_t left)
{
    if (THREAD < left) x[THREAD] = v;
}

INLINE tally_lanes tally_lanes_choose(tally_lanes_mask held, tally_lanes a,
                                      tally_lanes b)
{
    return held ? a : b;
}

INLINE tally_lanes_mask tally_lanes_where(uint64_t bits)
{
    return (uint32_t)bits >> THREAD & 1;
}

INLINE tally_lanes tally_lanes_max(tally_lanes a, tally_lanes b)
{
    return a > b ? a : b;
}

INLINE uint64_t tally_sign_bits(const tally_lanes_mask held[TALLY_SIGN_VECTORS])
{
    return __ballot_sync(WARP_MASK, held[0]);
}

INLINE void prefetch_at(const void *, size_t, size_t) {}

INLINE void prefetch_ahead(const void *, size_t) {}

INLINE uint32_t threads_sum(uint32_t x)
{
    UNROLLED
    for (int half = THREADS / 2; half > 0; half /= 2)
        x += __shfl_xor_sync(WARP_MASK, x, half);
    return x;
}

INLINE uint32_t threads_where(bool holds)
{
    return __ballot_sync(WARP_MASK, holds);
}

INLINE void lanes_synchronize()
{
    __syncwarp(WARP_MASK);
}

INLINE tally_lanes lanes_get(const tally_real *own, size_t at)
{
    return own[at / THREADS];
}

INLINE void lanes_put(tally_lanes x, tally_real *own, size_t at)
{
    own[at / THREADS] = x;
}

INLINE tally_lanes lanes_magnitude(tally_lanes x)
{
    return WARP_MATH(fabs)(x);
}

INLINE tally_lanes lanes_with_sign_of(tally_lanes size, tally_lanes x)
{
    return WARP_MATH(copysign)(size, x);
}

INLINE tally_real lanes_sum(tally_lanes x)
{
    UNROLLED
    for (int half = TALLY_LANES / 2; half > 0; half /= 2)
        x += __shfl_xor_sync(WARP_MASK, x, half);
    return x;
}

#endif
