/* panels.h — the small matrix multiplications inside attention.
 *
 * The right factor and the result are stored in panels of 16 columns, so that a tile of the
 * result reads contiguous memory.  Each sum runs over its terms in order, so without FMA
 * its bits depend neither on the tiles nor on the instruction set. */

#ifndef TALLY_GRAPH_OP_PANELS_H
#define TALLY_GRAPH_OP_PANELS_H

#include "graph/op/across.h"
#include "graph/op/attend.h"
#include "kernels/gemm/gemm.h"
#include "kernels/vector/prefetcher.h"
#include "kernels/vector/transpose.h"

/* Element (i, j) is at[i * row + j / 16 * panel + j % 16]; row-major has panel = 16. */
typedef struct tally_panels {
    tally_real *at;
    size_t row, panel;
} tally_panels;

/* The left factor; its strides may transpose it. */
typedef struct tally_factor {
    const tally_real *at;
    size_t row, column;
} tally_factor;

static_assert(TALLY_PARTS > 0 && TALLY_PANEL % TALLY_STRIDE == 0,
              "a panel is whole registers");

INLINE size_t tally_panels_offset(tally_panels m, size_t i, size_t j)
{
    return i * m.row + j / TALLY_PANEL * m.panel + j % TALLY_PANEL;
}

/* The part of m that starts at element (i, j). */
INLINE tally_panels tally_panels_from(tally_panels m, size_t i, size_t j)
{
    m.at += tally_panels_offset(m, i, j);
    return m;
}

/* to <- factor times `rows` rows of x, which are `step` apart, padded with zeros. */
static inline void tally_panels_copy(tally_panels to, const tally_real *x, size_t step,
                                     size_t rows, size_t width, tally_real factor)
{
    for (size_t i = 0; i < rows; i++)
        for (size_t k = 0; k < tally_attend_padded(width); k += TALLY_LANES) {
            const tally_lanes v =
                k < width ? tally_lanes_load(x + i * step + k, width - k) : repeat(0);

            store(factor * v, to.at + tally_panels_offset(to, i, k));
        }
}

/* The inverse of tally_panels_copy. */
static inline void tally_panels_read(tally_panels from, size_t rows, size_t width,
                                     tally_real factor, tally_real *x, size_t step)
{
    for (size_t i = 0; i < rows; i++)
        for (size_t k = 0; k < width; k += TALLY_LANES)
            tally_lanes_store(factor * load(from.at + tally_panels_offset(from, i, k)),
                              x + i * step + k, width - k);
}

/* Columns [first, first + rows) of `to` <- the rows of x; the rest of the panel <- 0. */
static inline void tally_panels_transpose(tally_panels to, size_t first,
                                          const tally_real *x, size_t step, size_t rows,
                                          size_t width)
{
    size_t i = 0;

#ifndef TALLY_DOUBLE
    for (; first % 8 == 0 && width % 8 == 0 && i + 8 <= rows; i += 8)
        for (size_t k = 0; k < width; k += 8)
            tally_transpose_8x8(x + i * step + k, step,
                                to.at + tally_panels_offset(to, k, first + i), to.row);
#endif
    for (; first + i < tally_attend_padded(first + rows); i++) {
        tally_real *column = to.at + tally_panels_offset(to, 0, first + i);

        for (size_t k = 0; k < width; k++)
            column[k * TALLY_PANEL] = i < rows ? x[i * step + k] : 0;
    }
}

typedef struct tally_panel_product {
    tally_product size; /* columns: whole panels */
    tally_factor a;
    tally_panels b, c;
    bool add; /* c <- c + a b instead of a b */
} tally_panel_product;

/* The tile of c at (row, column), accumulated in registers. */
INLINE void tally_tile(const tally_panel_product *p, size_t row, size_t column,
                       size_t rows, size_t vectors, bool fma)
{
    const tally_panels c = tally_panels_from(p->c, row, column);
    const size_t step = p->a.column, stride = p->a.row;
    const tally_real *a = p->a.at + row * stride;
    tally_panels b = tally_panels_from(p->b, 0, column);
    tally_lanes sum[6][4];

    UNROLLED
    for (size_t i = 0; i < rows; i++) {
        UNROLLED
        for (size_t k = 0; k < vectors; k++)
            sum[i][k] = p->add ? load(c.at + tally_panels_offset(c, i, k * TALLY_LANES))
                               : repeat(0);
    }
#pragma GCC unroll 2
    for (size_t t = p->size.inner; t > 0; t--, a += step, b.at += b.row) {
        tally_lanes right[4];

        UNROLLED
        for (size_t k = 0; k < vectors; k++)
            right[k] = load(b.at + tally_panels_offset(b, 0, k * TALLY_LANES));
        UNROLLED
        for (size_t i = 0; i < rows; i++) {
            const tally_lanes left = repeat(a[i * stride]);

            UNROLLED
            for (size_t k = 0; k < vectors; k++)
                sum[i][k] = fma ? multiply_add(left, right[k], sum[i][k])
                                : sum[i][k] + left * right[k];
        }
    }
    UNROLLED
    for (size_t i = 0; i < rows; i++) {
        UNROLLED
        for (size_t k = 0; k < vectors; k++)
            store(sum[i][k], c.at + tally_panels_offset(c, i, k * TALLY_LANES));
    }
}

/* All tiles from `column` on that are `vectors` wide.  Returns the next column. */
INLINE size_t tally_tiles(const tally_panel_product *p, size_t column, size_t vectors,
                          bool fma, tally_prefetcher *next)
{
    const size_t rows = p->size.rows, width = vectors * TALLY_LANES;

    for (; column + width <= p->size.columns; column += width) {
        size_t i = 0;

        for (; i + 6 <= rows && i + 8 != rows; i += 6) {
            tally_prefetcher_advance(next);
            tally_tile(p, i, column, 6, vectors, fma);
        }
        for (; i + 4 <= rows; i += 4)
            tally_tile(p, i, column, 4, vectors, fma);
        for (; i < rows; i++)
            tally_tile(p, i, column, 1, vectors, fma);
    }
    return column;
}

INLINE void tally_all_tiles(const tally_panel_product *p, bool fma,
                            tally_prefetcher *next)
{
    const size_t wide = TALLY_PARTS == 1 ? tally_tiles(p, 0, 4, fma, next) : 0;
    const size_t done = tally_tiles(p, wide, 2, fma, next);

    if (done < p->size.columns && 2 * TALLY_LANES > TALLY_PANEL)
        tally_tiles(p, done, 1, fma, next);
}

/* Advances `next` with each tile of 6 rows. */
static inline void tally_panels_multiply(const tally_panel_product *product, bool fma,
                                         tally_prefetcher *next)
{
    const tally_panel_product copy = *product,
                              *p = &copy; /* which no store can change */

    if (fma)
        tally_all_tiles(p, true, next);
    else
        tally_all_tiles(p, false, next);
}

#endif
