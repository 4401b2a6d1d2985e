/* reduction.c — elementwise reduction of one array per rank, for every dtype.
 *
 * The arrays are processed in blocks that fit the L1 cache.  Types of 32 and 64 bits are
 * combined as they are; others are widened to float or a 64-bit integer and narrowed once. */

#include "comm/process_group/reduction.h"

#include "kernels/bits/half.h"

#include <math.h>
#include <string.h>

enum { BLOCK = 512 };

typedef union block {
    float f32[BLOCK];
    double f64[BLOCK];
    uint64_t u64[BLOCK];
} block;

static const struct {
    const char *name;
    size_t size;
} dtypes[TALLY_PG_DTYPES] = {
    [TALLY_PG_BYTES] = {"byte",     1},
      [TALLY_PG_FLOAT32] = {"float32",  4},
    [TALLY_PG_FLOAT64] = {"float64",  8},
      [TALLY_PG_FLOAT16] = {"float16",  2},
    [TALLY_PG_BFLOAT16] = {"bfloat16", 2},
      [TALLY_PG_INT8] = {"int8",     1},
    [TALLY_PG_INT16] = {"int16",    2},
      [TALLY_PG_INT32] = {"int32",    4},
    [TALLY_PG_INT64] = {"int64",    8},
      [TALLY_PG_UINT8] = {"uint8",    1},
    [TALLY_PG_UINT16] = {"uint16",   2},
      [TALLY_PG_UINT32] = {"uint32",   4},
    [TALLY_PG_UINT64] = {"uint64",   8},
      [TALLY_PG_BOOL] = {"bool",     1},
};

size_t tally_pg_dtype_size(tally_pg_dtype dtype)
{
    return dtypes[dtype].size;
}

const char *tally_pg_dtype_name(tally_pg_dtype dtype)
{
    return dtypes[dtype].name;
}

static bool is_signed(tally_pg_dtype dtype)
{
    return dtype >= TALLY_PG_INT8 && dtype <= TALLY_PG_INT64;
}

/* ---- conversion to and from the accumulator type ---- */

static void widen_integers(tally_pg_dtype dtype, const void *from, size_t n,
                           uint64_t *to)
{
    const size_t size = dtypes[dtype].size;
    const uint64_t sign = is_signed(dtype) ? UINT64_C(1) << (8 * size - 1) : 0;
    const uint8_t *u8 = from;
    const uint16_t *u16 = from;
    const uint32_t *u32 = from;

    for (size_t i = 0; i < n; i++)
        to[i] = ((size == 1 ? u8[i] : size == 2 ? u16[i] : u32[i]) ^ sign) - sign;
}

static void narrow_integers(tally_pg_dtype dtype, const uint64_t *from, size_t n,
                            void *to)
{
    const size_t size = dtypes[dtype].size;
    uint8_t *u8 = to;
    uint16_t *u16 = to;
    uint32_t *u32 = to;

    for (size_t i = 0; i < n; i++) {
        if (size == 1)
            u8[i] = dtype == TALLY_PG_BOOL ? from[i] != 0 : (uint8_t)from[i];
        else if (size == 2)
            u16[i] = (uint16_t)from[i];
        else
            u32[i] = (uint32_t)from[i];
    }
}

/* The type in which a call combines its values.  The sum for an average must not wrap. */
static tally_pg_dtype accumulator_of(const tally_pg_call *call)
{
    const tally_pg_dtype dtype = call->dtype;

    if (dtype == TALLY_PG_FLOAT64) return dtype;
    if (dtype < TALLY_PG_INT8) return TALLY_PG_FLOAT32;
    if (dtypes[dtype].size == 4 && call->reduction != TALLY_PG_AVG) return dtype;
    return is_signed(dtype) ? TALLY_PG_INT64 : TALLY_PG_UINT64;
}

/* Returns the n values in the accumulator type: `from` itself, or `to`. */
static const void *widen(const tally_pg_call *call, const void *from, size_t n,
                         block *to)
{
    const tally_pg_dtype dtype = call->dtype;
    const uint16_t *u16 = from;

    if (accumulator_of(call) == dtype) return from;
    if (dtype == TALLY_PG_FLOAT16)
        for (size_t i = 0; i < n; i++)
            to->f32[i] = tally_fp16_to_float(u16[i]);
    else if (dtype == TALLY_PG_BFLOAT16)
        for (size_t i = 0; i < n; i++)
            to->f32[i] = tally_bf16_to_float(u16[i]);
    else
        widen_integers(dtype, from, n, to->u64);
    return to;
}

static void narrow(const tally_pg_call *call, const block *from, size_t n, void *to)
{
    const tally_pg_dtype dtype = call->dtype;
    uint16_t *u16 = to;

    if (accumulator_of(call) == dtype)
        memcpy(to, from, n * dtypes[dtype].size);
    else if (dtype == TALLY_PG_FLOAT16)
        for (size_t i = 0; i < n; i++)
            u16[i] = tally_fp16_from_float(from->f32[i]);
    else if (dtype == TALLY_PG_BFLOAT16)
        for (size_t i = 0; i < n; i++)
            u16[i] = tally_bf16_from_float(from->f32[i]);
    else
        narrow_integers(dtype, from->u64, n, to);
}

/* ---- a <- a op b ---- */

/* One loop per type and operator, so that each is vectorized. */
#define EACH(type, expression)                                                         \
    do {                                                                               \
        typedef type value;                                                            \
        value *restrict to = (void *)total;                                            \
        const value *restrict from = part;                                             \
                                                                                       \
        for (size_t i = 0; i < n; i++) {                                               \
            const value a = to[i], b = from[i];                                        \
                                                                                       \
            to[i] = (expression);                                                      \
        }                                                                              \
    } while (0)

#define COMBINE_REALS(type)                                                            \
    do {                                                                               \
        if (op == TALLY_PG_PRODUCT)                                                    \
            EACH(type, a *b);                                                          \
        else if (op == TALLY_PG_MIN)                                                   \
            EACH(type, b < a || isnan(b) ? b : a);                                     \
        else if (op == TALLY_PG_MAX)                                                   \
            EACH(type, b > a || isnan(b) ? b : a);                                     \
        else                                                                           \
            EACH(type, a + b);                                                         \
    } while (0)

/* The type is unsigned, so that overflow wraps.  Flipping the sign bit turns the order of
 * signed values into that of unsigned ones. */
#define COMBINE_INTEGERS(type)                                                         \
    do {                                                                               \
        const type sign =                                                              \
            is_signed(call->dtype) ? (type)1 << (8 * sizeof(type) - 1) : 0;            \
                                                                                       \
        if (op == TALLY_PG_PRODUCT)                                                    \
            EACH(type, a *b);                                                          \
        else if (op == TALLY_PG_MIN)                                                   \
            EACH(type, (b ^ sign) < (a ^ sign) ? b : a);                               \
        else if (op == TALLY_PG_MAX)                                                   \
            EACH(type, (b ^ sign) > (a ^ sign) ? b : a);                               \
        else if (op == TALLY_PG_BAND)                                                  \
            EACH(type, a &b);                                                          \
        else if (op == TALLY_PG_BOR)                                                   \
            EACH(type, a | b);                                                         \
        else if (op == TALLY_PG_BXOR)                                                  \
            EACH(type, a ^ b);                                                         \
        else                                                                           \
            EACH(type, a + b);                                                         \
    } while (0)

static void combine(const tally_pg_call *call, block *total, const void *part, size_t n)
{
    const tally_pg_dtype type = accumulator_of(call);
    const tally_pg_reduction op = call->reduction;

    if (type == TALLY_PG_FLOAT32)
        COMBINE_REALS(float);
    else if (type == TALLY_PG_FLOAT64)
        COMBINE_REALS(double);
    else if (dtypes[type].size == 4)
        COMBINE_INTEGERS(uint32_t);
    else
        COMBINE_INTEGERS(uint64_t);
}

static void divide(tally_pg_dtype dtype, block *a, size_t n, double divisor)
{
    if (dtype == TALLY_PG_FLOAT64)
        for (size_t i = 0; i < n; i++)
            a->f64[i] /= divisor;
    else if (dtype < TALLY_PG_INT8)
        for (size_t i = 0; i < n; i++)
            a->f32[i] /= (float)divisor;
    else
        for (size_t i = 0; i < n; i++)
            a->u64[i] = is_signed(dtype)
                            ? (uint64_t)((int64_t)a->u64[i] / (int64_t)divisor)
                            : a->u64[i] / (uint64_t)divisor;
}

void tally_pg_reduce(const tally_pg_call *call, const void *const *parts, int n,
                     double divisor, size_t bytes, void *result)
{
    const tally_pg_dtype dtype = call->dtype;
    const size_t size = dtypes[dtype].size;
    alignas(64) block total, wide;

    for (size_t at = 0; at < bytes; at += BLOCK * size) {
        size_t count = bytes - at < BLOCK * size ? (bytes - at) / size : BLOCK;
        const void *first = widen(call, (const char *)parts[0] + at, count, &total);

        if (first != &total) memcpy(&total, first, count * size);
        for (int r = 1; r < n; r++)
            combine(call, &total,
                    widen(call, (const char *)parts[r] + at, count, &wide), count);
        if (call->reduction == TALLY_PG_AVG) divide(dtype, &total, count, divisor);
        narrow(call, &total, count, (char *)result + at);
    }
}
