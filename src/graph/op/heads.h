/* heads.h — one attention head at a time, for attend.c and attend_back.c.
 *
 * Each position of the operand holds the queries of all heads, then their keys, then
 * their values.  A head is copied out and padded with zeros to whole registers and
 * blocks.  A block of queries is multiplied only with the keys up to its last position,
 * so one block of scores is stored at a time and the masked half is never computed.
 *
 * Sums are sequential, so their bits are the same on every instruction set. */

#ifndef TALLY_GRAPH_OP_HEADS_H
#define TALLY_GRAPH_OP_HEADS_H

#include "graph/op/across.h"
#include "graph/op/attend.h"
#include "graph/op/each.h"

#include <string.h>

typedef struct tally_heads {
    size_t rows, length, heads, width; /* width: of one head */
    size_t padded, padded_length;      /* width and length, padded */
} tally_heads;

static inline tally_heads tally_heads_of(const tally_call *c)
{
    const tally_shape *s = &c->x[0]->shape;
    const tally_attend_options *o = c->options;
    size_t width = s->size[2] / 3 / o->heads;
    /* With a KV cache the rows are the positions of one sequence. */
    size_t rows = o->capacity ? 1 : s->size[0], length = s->size[o->capacity ? 0 : 1];

    return (tally_heads){rows,
                         length,
                         o->heads,
                         width,
                         (width + TALLY_STRIDE - 1) / TALLY_STRIDE * TALLY_STRIDE,
                         tally_attend_padded(length)};
}

/* to <- one head of `from`, whose positions are `step` values apart. */
static inline void tally_head_copy(const tally_heads *h, const tally_real *from,
                                   size_t step, tally_real factor, tally_real *to)
{
    for (size_t i = 0; i < h->length; i++)
        for (size_t k = 0; k < h->padded; k += TALLY_LANES) {
            size_t left = k < h->width ? h->width - k : 0;

            tally_lanes_store(factor * tally_lanes_load(from + i * step + k, left),
                              to + i * h->padded + k, TALLY_LANES);
        }
    memset(to + h->length * h->padded, 0,
           (h->padded_length - h->length) * h->padded * sizeof *to);
}

/* to: width × positions <- the transpose of from, with zeros after the last
 * position. */
static inline void tally_head_transpose(const tally_heads *h, const tally_real *from,
                                        size_t step, tally_real *to)
{
    for (size_t i = 0; i < h->padded_length; i += TALLY_LANES)
        for (size_t k = 0; k < h->width; k++) {
            tally_lanes column = {0};

            for (size_t r = 0; r < TALLY_LANES; r++)
                if (i + TALLY_LANES <= h->length || i + r < h->length)
                    column[r] = from[(i + r) * step + k];
            tally_lanes_store(column, to + k * h->padded_length + i, TALLY_LANES);
        }
}

/* The left matrix of a multiplication; its strides may transpose it. */
typedef struct tally_factor {
    const tally_real *at;
    size_t row, column; /* strides */
} tally_factor;

/* c <- a b (+ c when add) for one tile that is accumulated in registers. */
TALLY_INLINE void tally_tile(size_t tile_rows, size_t tile_columns, size_t inner,
                             tally_factor a, const tally_real *b, size_t row_b,
                             bool add, tally_real *c, size_t row_c)
{
    tally_lanes sum[8][4];

    for (size_t i = 0; i < tile_rows; i++)
        for (size_t k = 0; k < tile_columns; k++)
            sum[i][k] =
                add ? tally_lanes_load(c + i * row_c + k * TALLY_LANES, TALLY_LANES)
                    : (tally_lanes){0};
    for (size_t t = 0; t < inner; t++, b += row_b, a.at += a.column) {
        tally_lanes right[4];

        for (size_t k = 0; k < tile_columns; k++)
            right[k] = tally_lanes_load(b + k * TALLY_LANES, TALLY_LANES);
        for (size_t i = 0; i < tile_rows; i++)
            for (size_t k = 0; k < tile_columns; k++)
                sum[i][k] += a.at[i * a.row] * right[k];
    }
    for (size_t i = 0; i < tile_rows; i++)
        for (size_t k = 0; k < tile_columns; k++)
            tally_lanes_store(sum[i][k], c + i * row_c + k * TALLY_LANES, TALLY_LANES);
}

/* c <- a b (+ c when add).  rows is a multiple of 8, and columns of TALLY_LANES. */
static inline void tally_multiply(size_t rows, size_t columns, size_t inner,
                                  tally_factor a, const tally_real *b, size_t row_b,
                                  bool add, tally_real *c, size_t row_c)
{
    size_t j = 0;

    for (; TALLY_PARTS == 1 && j + 4 * TALLY_LANES <= columns; j += 4 * TALLY_LANES)
        for (size_t i = 0; i < rows; i += 4)
            tally_tile(4, 4, inner, (tally_factor){a.at + i * a.row, a.row, a.column},
                       b + j, row_b, add, c + i * row_c + j, row_c);
    for (; j + 2 * TALLY_LANES <= columns; j += 2 * TALLY_LANES)
        for (size_t i = 0; i < rows; i += 4 + 4 * (TALLY_PARTS == 1))
            tally_tile(TALLY_PARTS == 1 ? 8 : 4, 2, inner,
                       (tally_factor){a.at + i * a.row, a.row, a.column}, b + j, row_b,
                       add, c + i * row_c + j, row_c);
    for (; j < columns; j += TALLY_LANES)
        for (size_t i = 0; i < rows; i += 8)
            tally_tile(8, 1, inner, (tally_factor){a.at + i * a.row, a.row, a.column},
                       b + j, row_b, add, c + i * row_c + j, row_c);
}

#endif
