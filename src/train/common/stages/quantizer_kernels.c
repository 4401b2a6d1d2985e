/* quantizer_kernels.c — encodes and decodes rows in vector registers, in single precision.
 *
 * A row is coded in blocks.  Byte i of a block of n bytes holds the codes i, i + n, ..., so
 * packing takes only shifts within a lane. */

#include "train/common/stages/quantizer_kernels.h"

#include "base/scalar.h"
#include "kernels/random/random.h"
#include "kernels/vector/lanes.h"

#include <float.h>
#include <math.h>
#include <string.h>

/* A random word gives four rounding offsets of 16 bits. */
enum { BLOCK = 128, WORDS = BLOCK / 4 };

static_assert(BLOCK % TALLY_LANES == 0, "the bytes of a block are whole vectors");

typedef float float_lanes __attribute__((vector_size(4 * TALLY_LANES)));
typedef int32_t int_lanes __attribute__((vector_size(4 * TALLY_LANES)));

/* The values [first, end) of the matrix, within one row. */
typedef struct block {
    size_t first, end, bytes;
    unsigned bits;
    quantizer_levels levels;
} block;

static block block_at(const stage_quantizer *q, size_t row, size_t column,
                      quantizer_levels levels)
{
    const size_t first = row * q->width + column,
                 count = tally_min(q->width - column, BLOCK);

    return (block){first, first + count, tally_divide_up(count * q->bits, 8), q->bits,
                   levels};
}

/* The lanes from `end` on get the padding. */
static inline tally_lanes load_changes(const tally_real *x, const tally_real *base,
                                       size_t at, size_t end, tally_real padding)
{
    if (__builtin_expect(end - at >= TALLY_LANES, 1)) {
        const tally_lanes whole = tally_lanes_load(x + at, TALLY_LANES);

        return base ? whole - tally_lanes_load(base + at, TALLY_LANES) : whole;
    }
    tally_lanes v = tally_lanes_load_some(x + at, end - at);

    if (base) v -= tally_lanes_load_some(base + at, end - at);
    return tally_lanes_choose(tally_lanes_where(((uint64_t)1 << (end - at)) - 1), v,
                              (tally_lanes){0} + padding);
}

static float max_lane(tally_lanes v)
{
    tally_real max = v[0];

    for (size_t i = 1; i < TALLY_LANES; i++)
        max = v[i] > max ? v[i] : max;
    return (float)max;
}

static quantizer_levels levels_of(const stage_quantizer *q, size_t row,
                                  const tally_real *x, const tally_real *base)
{
    const size_t first = row * q->width, end = first + q->width;
    const tally_real padding = base ? x[first] - base[first] : x[first];
    tally_lanes high = (tally_lanes){0} + padding, negated_low = -high;
    tally_lanes zero_if_finite = {0};

    for (size_t at = first; at < end; at += TALLY_LANES) {
        const tally_lanes v = load_changes(x, base, at, end, padding);

        high = tally_lanes_max(v, high);
        negated_low = tally_lanes_max(-v, negated_low);
        zero_if_finite += 0 * v;
    }
    const float low = 0 - max_lane(negated_low);
    const float spacing = (max_lane(high) - low) / (float)((1U << q->bits) - 1);

    if (tally_lanes_bits(zero_if_finite != 0) || !isfinite(spacing))
        return (quantizer_levels){NAN, 0};
    return (quantizer_levels){low, spacing < FLT_MIN ? 0 : spacing};
}

static void draw_offsets(const stage_quantizer *q, uint64_t step, size_t position,
                         float *r)
{
    uint64_t words[WORDS];
    uint16_t parts[BLOCK];

    tally_random_run(q->seed, TALLY_FOR_ROUNDING, step, position * WORDS, WORDS, words);
    memcpy(parts, words, sizeof parts);
    for (size_t i = 0; i < BLOCK; i++)
        r[i] = ((float)parts[i] + 0.5F) / 65536;
}

static void encode_block(block b, const float *offsets, const tally_real *x,
                         const tally_real *base, uint8_t *to)
{
    int32_t bytes[BLOCK];

    for (size_t i = 0; i < b.bytes; i += TALLY_LANES) {
        int_lanes packed = {0};
        size_t at = b.first + i;

        for (unsigned shift = 0; shift < 8 && at < b.end;
             shift += b.bits, at += b.bytes) {
            const float_lanes v = __builtin_convertvector(
                load_changes(x, base, at, b.end, (tally_real)b.levels.low),
                float_lanes);
            float_lanes r;

            memcpy(&r, offsets + (at - b.first), sizeof r);
            const int_lanes code = __builtin_convertvector(
                (v - b.levels.low) / b.levels.spacing + r, int_lanes);

            /* Rounding can give 2^bits, which becomes the highest code. */
            packed |= (code - (code >> (int)b.bits)) << (int)shift;
        }
        memcpy(bytes + i, &packed, sizeof packed);
    }
    for (size_t i = 0; i < b.bytes; i++)
        to[i] = (uint8_t)bytes[i];
}

static void encode(const stage_quantizer *q, uint64_t step, const tally_real *x,
                   const tally_real *base, uint8_t *to)
{
    const size_t row_bytes = quantizer_offset(q, q->width);
    float offsets[BLOCK + TALLY_LANES];

    for (size_t i = 0; i < sizeof offsets / sizeof *offsets; i++)
        offsets[i] = 0.5F;
    for (size_t row = 0; row < q->rows; row++, to += row_bytes) {
        const quantizer_levels levels = levels_of(q, row, x, base);

        if (levels.spacing == 0) memset(to, 0, row_bytes);
        memcpy(to, &levels, sizeof levels);
        for (size_t column = 0; levels.spacing > 0 && column < q->width;
             column += BLOCK) {
            const block b = block_at(q, row, column, levels);

            if (q->stochastic) draw_offsets(q, step, b.first, offsets);
            encode_block(b, offsets, x, base, to + quantizer_offset(q, column));
        }
    }
}

/* codes: workspace of BLOCK + TALLY_LANES values. */
static void unpack(block b, const uint8_t *restrict from, int32_t *restrict codes)
{
    const int32_t mask = (1 << b.bits) - 1;
    int32_t bytes[BLOCK + TALLY_LANES];
    int_lanes v;

    for (size_t i = 0; i < b.bytes; i++)
        bytes[i] = from[i];
    memset(bytes + b.bytes, 0, sizeof v);
    for (unsigned shift = 0; shift < 8; shift += b.bits, codes += b.bytes)
        for (size_t i = 0; i < b.bytes; i += TALLY_LANES) {
            memcpy(&v, bytes + i, sizeof v);
            v = (v >> (int)shift) & mask;
            memcpy(codes + i, &v, sizeof v);
        }
}

static inline void decode_lanes(quantizer_levels levels, int_lanes code, tally_span s,
                                const tally_real *base, tally_real *x)
{
    const float_lanes level =
        levels.low + levels.spacing * __builtin_convertvector(code, float_lanes);
    tally_lanes v = __builtin_convertvector(level, tally_lanes);

    if (base) v += tally_lanes_load(base + s.first, s.count);
    tally_lanes_store(v, x + s.first, s.count);
}

/* The bytes of a full block are whole vectors, so their codes need not be unpacked into memory. */
static inline void decode_full_block(block b, const uint8_t *restrict from,
                                     const tally_real *base, tally_real *x)
{
    const int32_t mask = (1 << b.bits) - 1;

    for (size_t i = 0; i < b.bytes; i += TALLY_LANES) {
        int32_t widened[TALLY_LANES];
        int_lanes bytes;

        for (size_t k = 0; k < TALLY_LANES; k++)
            widened[k] = from[i + k];
        memcpy(&bytes, widened, sizeof bytes);
        for (size_t at = i; at < BLOCK; at += b.bytes, bytes >>= (int)b.bits)
            decode_lanes(b.levels, bytes & mask,
                         (tally_span){b.first + at, TALLY_LANES}, base, x);
    }
}

static void decode_last_block(block b, const int32_t *codes, const tally_real *base,
                              tally_real *x)
{
    int_lanes code;

    for (size_t at = b.first; at < b.end; at += TALLY_LANES) {
        memcpy(&code, codes + (at - b.first), sizeof code);
        decode_lanes(b.levels, code, (tally_span){at, b.end - at}, base, x);
    }
}

static void decode(const stage_quantizer *q, const uint8_t *from,
                   const tally_real *base, tally_real *x)
{
    int32_t codes[BLOCK + TALLY_LANES] = {0};
    quantizer_levels levels;

    for (size_t row = 0; row < q->rows; row++, from += quantizer_offset(q, q->width)) {
        memcpy(&levels, from, sizeof levels);
        for (size_t column = 0; column < q->width; column += BLOCK) {
            const block b = block_at(q, row, column, levels);
            const uint8_t *bytes = from + quantizer_offset(q, column);

            if (b.end - b.first == BLOCK) {
                decode_full_block(b, bytes, base, x);
                continue;
            }
            unpack(b, bytes, codes);
            decode_last_block(b, codes, base, x);
        }
    }
}

const quantizer_kernels stage_quantizer_kernels = {.encode = encode, .decode = decode};
