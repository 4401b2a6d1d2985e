/* quantizer.c — a matrix, or its change, in 8, 4 or 2 bits, scaled by each row's range.
 *
 *     spacing = (max v - min v) / (2^bits - 1)
 *     code    = floor((v - min v) / spacing + r),   r = 1/2, or uniform in (0, 1)
 *
 * A row is its minimum and spacing as two floats, and ceil(width bits / 8) bytes.  For
 * changes see Wang et al., AQ-SGD, 2022, arXiv:2206.01299. */

#include "train/stages/quantizer.h"

#include "base/scalar.h"
#include "kernels/random/random.h"

#include <float.h>
#include <math.h>
#include <string.h>

/* Rows are processed in blocks.  A random word gives four offsets of 16 bits. */
enum { BLOCK = 128, WORDS = BLOCK / 4 };

typedef struct levels {
    float low, spacing;
} levels;

static size_t code_bytes(const stage_quantizer *q, size_t count)
{
    return tally_divide_up(count * q->bits, 8);
}

static size_t row_bytes(const stage_quantizer *q)
{
    return q->bits ? sizeof(levels) + code_bytes(q, q->width)
                   : q->width * sizeof(tally_real);
}

static float change(const tally_real *x, const tally_real *base, size_t i)
{
    return (float)(base ? x[i] - base[i] : x[i]);
}

static float max_code(const stage_quantizer *q)
{
    return (float)((1U << q->bits) - 1);
}

static levels levels_of(const stage_quantizer *q, const tally_real *x,
                        const tally_real *base)
{
    float low = HUGE_VALF, high = -HUGE_VALF;
    bool has_nan = false;

    for (size_t i = 0; i < q->width; i++) {
        const float v = change(x, base, i);

        low = v < low ? v : low;
        high = v > high ? v : high;
        has_nan |= isnan(v) != 0;
    }
    const float spacing = (high - low) / max_code(q);

    if (has_nan || !isfinite(spacing)) return (levels){NAN, 0};
    return (levels){low, spacing < FLT_MIN ? 0 : spacing};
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

/* Byte i of a block holds the codes i, i + bytes, ..., so that the loops vectorize. */
static void pack(const uint8_t *codes, unsigned bits, size_t bytes, uint8_t *to)
{
    for (unsigned shift = 0; shift < 8; shift += bits, codes += bytes)
        for (size_t i = 0; i < bytes; i++)
            to[i] |= (uint8_t)(codes[i] << shift);
}

static void unpack(const uint8_t *from, unsigned bits, size_t bytes, uint8_t *codes)
{
    for (unsigned shift = 0; shift < 8; shift += bits, codes += bytes)
        for (size_t i = 0; i < bytes; i++)
            codes[i] = (uint8_t)((from[i] >> shift) & ((1 << bits) - 1));
}

static void encode_row(const stage_quantizer *q, uint64_t step, size_t row,
                       const tally_real *x, const tally_real *base, uint8_t *to)
{
    const levels l = levels_of(q, x, base);
    const int top = (int)max_code(q);
    float r[BLOCK];

    memset(to, 0, row_bytes(q));
    memcpy(to, &l, sizeof l);
    if (l.spacing == 0) return;
    for (size_t i = 0; i < BLOCK; i++)
        r[i] = 0.5F;
    for (size_t at = 0; at < q->width; at += BLOCK) {
        const size_t count = tally_min(q->width - at, BLOCK);
        uint8_t codes[BLOCK] = {0};

        if (q->stochastic) draw_offsets(q, step, row * q->width + at, r);
        for (size_t i = 0; i < count; i++) {
            const int code =
                (int)((change(x, base, at + i) - l.low) / l.spacing + r[i]);

            codes[i] = (uint8_t)(code < top ? code : top);
        }
        pack(codes, q->bits, code_bytes(q, count), to + sizeof l + code_bytes(q, at));
    }
}

static void decode_row(const stage_quantizer *q, const uint8_t *from,
                       const tally_real *base, tally_real *x)
{
    levels l;

    memcpy(&l, from, sizeof l);
    for (size_t at = 0; at < q->width; at += BLOCK) {
        const size_t count = tally_min(q->width - at, BLOCK);
        uint8_t codes[BLOCK] = {0};

        unpack(from + sizeof l + code_bytes(q, at), q->bits, code_bytes(q, count),
               codes);
        for (size_t i = 0; i < count; i++) {
            const tally_real v = (tally_real)(l.low + l.spacing * (float)codes[i]);

            x[at + i] = base ? base[at + i] + v : v;
        }
    }
}

size_t stage_quantizer_bytes(const stage_quantizer *q)
{
    return q->rows * row_bytes(q);
}

void stage_quantize(const stage_quantizer *q, uint64_t step, const tally_real *x,
                    const tally_real *base, void *codes)
{
    if (!q->bits) {
        memcpy(codes, x, stage_quantizer_bytes(q));
        return;
    }
    for (size_t i = 0; i < q->rows; i++)
        encode_row(q, step, i, x + i * q->width, base ? base + i * q->width : NULL,
                   (uint8_t *)codes + i * row_bytes(q));
}

void stage_dequantize(const stage_quantizer *q, const void *codes,
                      const tally_real *base, tally_real *x)
{
    if (!q->bits) {
        memcpy(x, codes, stage_quantizer_bytes(q));
        return;
    }
    for (size_t i = 0; i < q->rows; i++)
        decode_row(q, (const uint8_t *)codes + i * row_bytes(q),
                   base ? base + i * q->width : NULL, x + i * q->width);
}
