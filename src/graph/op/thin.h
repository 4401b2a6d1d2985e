/* thin.h — matrix multiplication in which one size is a few values, as an adapter's rank is.
 *
 * A BLAS packs both factors first, which here costs as much as the multiplication.  These
 * loops read the large matrix once, in place.  Each sum runs over its terms in order, so its
 * bits depend neither on the instruction set nor on the threads. */

#ifndef TALLY_GRAPH_OP_THIN_H
#define TALLY_GRAPH_OP_THIN_H

#include "kernels/gemm/gemm.h"
#include "kernels/vector/fma.h"
#include "kernels/vector/ranges.h"

/* c <- a b (+ c when add).  b and c are row-major; the strides of a may transpose it. */
typedef struct tally_thin {
    tally_product size;
    const tally_real *a, *b;
    tally_real *c;
    size_t row_a, column_a, row_b, row_c;
    bool add;
} tally_thin;

/* The `columns` values of c from (i, j) on in each of `rows` rows, summed in registers. */
INLINE void tally_thin_tile(const tally_thin *p, size_t i, size_t j, size_t rows,
                            size_t vectors, size_t columns)
{
    const size_t row_a = p->row_a, column_a = p->column_a, row_b = p->row_b,
                 row_c = p->row_c;
    const tally_real *a = p->a + i * row_a, *b = p->b + j;
    tally_real *c = p->c + i * row_c + j;
    tally_lanes sum[8];

    UNROLLED
    for (size_t s = 0; s < rows * vectors; s++)
        sum[s] = p->add
                     ? tally_lanes_load(
                           c + s / vectors * row_c + s % vectors * TALLY_LANES, columns)
                     : repeat(0);
    for (size_t k = p->size.inner; k > 0; k--, a += column_a, b += row_b) {
        UNROLLED
        for (size_t s = 0; s < rows * vectors; s++)
            sum[s] += repeat(a[s / vectors * row_a]) *
                      tally_lanes_load(b + s % vectors * TALLY_LANES, columns);
    }
    UNROLLED
    for (size_t s = 0; s < rows * vectors; s++)
        tally_lanes_store(sum[s], c + s / vectors * row_c + s % vectors * TALLY_LANES,
                          columns);
}

INLINE void tally_thin_rows(const tally_thin *p, size_t i, size_t rows, size_t vectors)
{
    const size_t width = vectors * TALLY_LANES, n = p->size.columns;
    size_t j = 0;

    for (; j + width <= n; j += width)
        tally_thin_tile(p, i, j, rows, vectors, width);
    for (; j < n; j += TALLY_LANES)
        tally_thin_tile(p, i, j, rows, 1, n - j);
}

static inline void tally_thin_block(const tally_thin *block)
{
    const tally_thin copy = *block, *p = &copy; /* which no store can change */
    size_t i = 0;

    for (; p->size.columns < 2 * (size_t)TALLY_LANES && i + 8 <= p->size.rows; i += 8)
        tally_thin_rows(p, i, 8, 1);
    for (; i + 4 <= p->size.rows; i += 4)
        tally_thin_rows(p, i, 4, 2);
    for (; i < p->size.rows; i++)
        tally_thin_rows(p, i, 1, 4);
}

/* Threads share stripes of the rows or the columns of c. */
enum { TALLY_THIN_STRIPE = 16 };

static inline size_t tally_thin_stripes(size_t count)
{
    return (count + TALLY_THIN_STRIPE - 1) / TALLY_THIN_STRIPE;
}

/* Computes a range of column stripes of the product, for a large b.  A wide part of it is read
 * a few rows at a time, which the hardware can prefetch. */
static inline void tally_thin_columns(tally_thin p, size_t first, size_t end)
{
    const size_t inner = p.size.inner, column = first * TALLY_THIN_STRIPE;
    const size_t depth = end - first > 8 ? 8 : 64;

    p.size.columns = least(p.size.columns, end * TALLY_THIN_STRIPE) - column;
    p.c += column;
    for (size_t k = 0; k < inner; k += depth, p.add = true) {
        tally_thin block = p;

        block.size.inner = least(depth, inner - k);
        block.a += k * p.column_a;
        block.b += k * p.row_b + column;
        tally_thin_block(&block);
    }
}

static inline void tally_thin_column_range(const void *whole, size_t first, size_t end)
{
    tally_thin_columns(*(const tally_thin *)whole, first, end);
}

static inline void tally_thin_row_range(const void *whole, size_t first, size_t end)
{
    tally_thin p = *(const tally_thin *)whole;
    const size_t row = first * TALLY_THIN_STRIPE;

    p.size.rows = least(p.size.rows, end * TALLY_THIN_STRIPE) - row;
    p.a += row * p.row_a;
    p.c += row * p.row_c;
    tally_thin_block(&p);
}

static inline void tally_thin_multiply(tally_thin p)
{
    const tally_product n = p.size;

    if (n.rows < n.inner && n.rows < n.columns)
        tally_share_range(tally_thin_stripes(n.columns), TALLY_THIN_STRIPE * n.inner,
                          tally_thin_column_range, &p);
    else
        tally_share_range(tally_thin_stripes(n.rows),
                          TALLY_THIN_STRIPE * (n.inner + n.columns),
                          tally_thin_row_range, &p);
}

#endif
