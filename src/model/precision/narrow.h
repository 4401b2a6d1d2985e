/* narrow.h — shared by the simulated number formats: magnitudes and short floats.
 *
 * Values are handled as the bits of a tally_real, so that loops have no branch. */

#ifndef TALLY_MODEL_PRECISION_NARROW_H
#define TALLY_MODEL_PRECISION_NARROW_H

#include "kernels/vector/lanes.h"
#include "kernels/vector/ranges.h"

#include <math.h>
#include <stdatomic.h>

#ifdef TALLY_DOUBLE
enum { PRECISION_DIGITS = 52 };

#    define PRECISION_WHOLE 0x1.8p52
#else
enum { PRECISION_DIGITS = 23 };

#    define PRECISION_WHOLE 0x1.8p23f
#endif

/* Rounds x, a scalar or lanes, to the nearest integer, ties to even, by adding a
 * constant whose last bit is 1.  |x| must be below half of that constant. */
#define PRECISION_ROUND(x) ((x) + PRECISION_WHOLE - PRECISION_WHOLE)

static const tally_lane_bits precision_size = /* all but the sign */
    (tally_lane_bits)(~(uint64_t)0 >> (65 - 8 * sizeof(tally_real)));

/* The context of a format's tally_range_work. */
typedef struct precision_rounding {
    const void *options;
    const tally_real *x;
    tally_real *to;
    tally_real largest; /* of |x|, if the format has a scale */
} precision_rounding;

typedef struct precision_search {
    const tally_real *x;
    _Atomic tally_lane_bits *max; /* ordered like the magnitudes */
} precision_search;

static inline void precision_search_range(const void *context, size_t first, size_t end)
{
    const precision_search s = *(const precision_search *)context;
    tally_lane_bits u, max = 0, seen = 0;

    for (size_t i = first; i < end; i++) {
        memcpy(&u, s.x + i, sizeof u);
        u &= precision_size;
        max = u > max ? u : max;
    }
    while (seen < max && !atomic_compare_exchange_weak(s.max, &seen, max))
        continue;
}

/* The largest |x|; NaN or infinite if any value is. */
static inline tally_real precision_largest(const tally_real *x, size_t n)
{
    _Atomic tally_lane_bits max = 0;
    tally_real largest;

    tally_share_range(n, 1, precision_search_range, &(precision_search){x, &max});
    const tally_lane_bits bits = max;

    memcpy(&largest, &bits, sizeof largest);
    return largest;
}

/* A file that includes this header defines the work of its format. */
static void round_range(const void *context, size_t first, size_t end);

/* The `round` of a format with a per-tensor scale. */
static inline void precision_round_scaled(const void *options, const tally_real *x,
                                          size_t n, tally_real *to)
{
    tally_share_range(n, 1, round_range,
                      &(precision_rounding){options, x, to, precision_largest(x, n)});
}

/* A float format: `digits` mantissa bits, exponents from `least` on, and no finite
 * value above `most`. */
typedef struct precision_format {
    int digits, least;
    double most;
} precision_format;

/* 2^e such that |x| is in [2^e, 2^(e + 1)). */
static inline tally_real precision_power(tally_real x)
{
    tally_lane_bits u;

    memcpy(&u, &x, sizeof u);
    u &= precision_size & -((tally_lane_bits)1 << PRECISION_DIGITS);
    memcpy(&x, &u, sizeof x);
    return x;
}

/* Rounds x to the nearest value of the format, ties to even, without clamping to
 * f.most:
 *
 *     q <- 2^(max(e, least) - digits),   y <- q round(x / q)
 *
 * Infinity becomes NaN. */
static inline tally_real precision_narrow(tally_real x, precision_format f)
{
    const tally_real least = (tally_real)ldexp(1, f.least);
    const tally_real up = (tally_real)ldexp((double)PRECISION_WHOLE, -f.digits);
    tally_real power = precision_power(x), c = (power > least ? power : least) * up;

    return (x + c) - c; /* the last bit of the sum is q */
}

#endif
