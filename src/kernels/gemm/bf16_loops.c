/* bf16_loops.c — rounds floats to the nearest bf16, and packs them.
 *
 *     u -> (u + 0x7fff + (u >> 16 & 1)) >> 16,   u: the bits of the float
 *
 * A NaN is made quiet first, or rounding would carry it into infinity. */

#include "base/scalar.h"
#include "kernels/bits/half.h"
#include "kernels/gemm/bf16.h"
#include "kernels/vector/transpose.h"

#include <string.h>

enum { COLUMNS = TALLY_BF16_PANEL_COLUMNS, INNER = TALLY_BF16_PANEL_INNER };

static uint32_t round_bits(tally_real x)
{
    uint32_t u = tally_float_bits((float)x);
    uint32_t even = u + 0x7fff + (u >> 16 & 1);

    return (u & 0x7fffffff) > 0x7f800000 ? u | 0x400000 : even;
}

static void to_bf16(const tally_real *x, size_t n, uint16_t *to)
{
    for (size_t i = 0; i < n; i++)
        to[i] = (uint16_t)(round_bits(x[i]) >> 16);
}

static void round_each(const tally_real *x, size_t n, tally_real *to)
{
    for (size_t i = 0; i < n; i++)
        to[i] = (tally_real)tally_bits_float(round_bits(x[i]) & 0xffff0000);
}

/* b is inner × columns: neighboring rows are interleaved. */
static void pack_rows(tally_product p, const tally_real *b, size_t stride, uint16_t *to)
{
    size_t k = 0;

    for (; k + 1 < p.inner; k += 2, b += 2 * stride, to += 2 * COLUMNS)
        for (size_t j = 0; j < p.columns; j++) {
            to[2 * j] = (uint16_t)(round_bits(b[j]) >> 16);
            to[2 * j + 1] = (uint16_t)(round_bits(b[stride + j]) >> 16);
        }
    for (size_t j = 0; k < p.inner && j < p.columns; j++)
        to_bf16(b + j, 1, to + 2 * j);
}

/* b is columns × inner: tiles of 8 columns and 8 pairs are transposed. */
static void pack_columns(tally_product p, const tally_real *b, size_t stride,
                         uint16_t *to)
{
    enum { DEPTH = 256 }; /* inner indices that are rounded at a time */

    union {
        uint16_t values[8][DEPTH];
        float pairs[8 * DEPTH / 2];
    } lines;

    for (size_t j = 0; j < p.columns; j += 8)
        for (size_t first = 0; first < p.inner; first += DEPTH) {
            const size_t columns = tally_min(8, p.columns - j);
            const size_t inner = tally_min(DEPTH, p.inner - first);

            if (columns < 8 || inner % 16 > 0) memset(&lines, 0, sizeof lines);
            for (size_t i = 0; i < columns; i++)
                to_bf16(b + (j + i) * stride + first, inner, lines.values[i]);
            for (size_t k = 0; k < inner; k += 16)
                tally_transpose_8x8(lines.pairs + k / 2, DEPTH / 2,
                                    (void *)(to + (first + k) * COLUMNS + 2 * j),
                                    COLUMNS);
        }
}

static void pack(tally_turn turn, tally_product p, const tally_real *b, size_t stride,
                 uint16_t *to)
{
    const size_t unpadded = p.columns < COLUMNS ? 0 : p.inner / INNER * INNER;

    memset(to + unpadded * COLUMNS, 0,
           (tally_round_up(p.inner, INNER) - unpadded) * COLUMNS * sizeof *to);
    if (turn == TALLY_NT)
        pack_columns(p, b, stride, to);
    else
        pack_rows(p, b, stride, to);
}

const tally_bf16_loops tally_bf16_table = {to_bf16, round_each, pack};
