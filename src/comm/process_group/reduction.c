/* reduction.c — elementwise reduction of one array per rank, for every dtype.
 *
 * The arrays are processed in blocks that fit the L1 cache.  A block is widened to one of
 * three accumulator types (float, double, uint64_t), combined, and narrowed once. */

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

static bool is_accumulator(tally_pg_dtype dtype)
{
    return dtype == TALLY_PG_FLOAT32 || dtypes[dtype].size == 8;
}

/* Returns the n values in the accumulator type: `from` itself, or `to`. */
static const void *widen(tally_pg_dtype dtype, const void *from, size_t n, block *to)
{
    const uint16_t *u16 = from;

    if (is_accumulator(dtype)) return from;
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

static void narrow(tally_pg_dtype dtype, const block *from, size_t n, void *to)
{
    uint16_t *u16 = to;

    if (is_accumulator(dtype))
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

static double combine_real(tally_pg_reduction op, double a, double b)
{
    if (op == TALLY_PG_PRODUCT) return a * b;
    if (op == TALLY_PG_MIN) return b < a || isnan(b) ? b : a;
    if (op == TALLY_PG_MAX) return b > a || isnan(b) ? b : a;
    return a + b;
}

static void combine_floats(tally_pg_reduction op, float *restrict a,
                           const float *restrict b, size_t n)
{
    if (op == TALLY_PG_SUM || op == TALLY_PG_AVG)
        for (size_t i = 0; i < n; i++)
            a[i] += b[i];
    else
        for (size_t i = 0; i < n; i++)
            a[i] = (float)combine_real(op, (double)a[i], (double)b[i]);
}

/* Flipping the sign bit turns the order of signed values into that of unsigned ones. */
static uint64_t combine_integer(tally_pg_reduction op, uint64_t a, uint64_t b,
                                uint64_t sign)
{
    if (op == TALLY_PG_PRODUCT) return a * b;
    if (op == TALLY_PG_MIN) return (b ^ sign) < (a ^ sign) ? b : a;
    if (op == TALLY_PG_MAX) return (b ^ sign) > (a ^ sign) ? b : a;
    if (op == TALLY_PG_BAND) return a & b;
    if (op == TALLY_PG_BOR) return a | b;
    return op == TALLY_PG_BXOR ? a ^ b : a + b;
}

static void combine(const tally_pg_call *call, block *a, const void *b, size_t n)
{
    const uint64_t sign = is_signed(call->dtype) ? UINT64_C(1) << 63 : 0;
    const double *f64 = b;
    const uint64_t *u64 = b;

    if (call->dtype == TALLY_PG_FLOAT64)
        for (size_t i = 0; i < n; i++)
            a->f64[i] = combine_real(call->reduction, a->f64[i], f64[i]);
    else if (call->dtype < TALLY_PG_INT8)
        combine_floats(call->reduction, a->f32, b, n);
    else
        for (size_t i = 0; i < n; i++)
            a->u64[i] = combine_integer(call->reduction, a->u64[i], u64[i], sign);
}

static void divide(tally_pg_dtype dtype, block *a, size_t n, int ranks)
{
    if (dtype == TALLY_PG_FLOAT64)
        for (size_t i = 0; i < n; i++)
            a->f64[i] /= ranks;
    else if (dtype < TALLY_PG_INT8)
        for (size_t i = 0; i < n; i++)
            a->f32[i] /= (float)ranks;
    else
        for (size_t i = 0; i < n; i++)
            a->u64[i] = is_signed(dtype) ? (uint64_t)((int64_t)a->u64[i] / ranks)
                                         : a->u64[i] / (uint64_t)ranks;
}

void tally_pg_reduce(const tally_pg_call *call, const void *const *parts, int n,
                     size_t bytes, void *result)
{
    const tally_pg_dtype dtype = call->dtype;
    const size_t size = dtypes[dtype].size;
    _Alignas(64) block total, wide;

    for (size_t at = 0; at < bytes; at += BLOCK * size) {
        size_t count = bytes - at < BLOCK * size ? (bytes - at) / size : BLOCK;
        const void *first = widen(dtype, (const char *)parts[0] + at, count, &total);

        if (first != &total) memcpy(&total, first, count * size);
        for (int r = 1; r < n; r++)
            combine(call, &total,
                    widen(dtype, (const char *)parts[r] + at, count, &wide), count);
        if (call->reduction == TALLY_PG_AVG) divide(dtype, &total, count, n);
        narrow(dtype, &total, count, (char *)result + at);
    }
}
