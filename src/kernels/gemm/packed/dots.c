/* dots.c — a b^T and a b for few rows of a, reading b in place.
 *
 * Decoding reads every weight once per token, so it is bound by memory bandwidth and
 * packing would only add to it.  A quantized b is converted in tiles that fit the L1 cache, or
 * for one row of a in registers. */

#include "kernels/gemm/packed/octet.h"
#include "kernels/gemm/packed/panels.h"
#include "kernels/quantized/quantized.h"

enum { ROWS = 3, COLUMNS = 4 }; /* of a b^T at a time */

enum { DEPTH = 8 }; /* rows of b at a time in a b */

/* Rows [i, i + rows) and columns [j, j + COLUMNS) of c; the last row of b is repeated
 * to fill them. */
INLINE void multiply(tally_stored_type type, size_t rows, const tally_gemm *g,
                     const char *b, size_t i, size_t j)
{
    size_t size = tally_stored_size(type), inner = g->p.inner, k = 0;
    size_t columns = least(COLUMNS, g->p.columns - j), stride = g->row_b * size;
    size_t ahead = j + 3 * COLUMNS <= g->p.columns ? 2 * COLUMNS * stride : 0;
    const tally_real *a = g->a + i * g->row_a;
    const char *line[COLUMNS];
    octet sum[ROWS][COLUMNS] = {{{0}}}, x[ROWS];

    for (size_t v = 0; v < COLUMNS; v++)
        line[v] = b + (j + least(v, columns - 1)) * stride;
    for (; k + OCTET <= inner; k += OCTET) {
        __builtin_prefetch(line[0] + ahead + k * size * columns);
        if (size > 2) __builtin_prefetch(line[0] + ahead + (k + 4) * size * columns);
        for (size_t r = 0; r < rows; r++)
            x[r] = load_octet(TALLY_STORED_REAL, a + r * g->row_a + k);
        UNROLLED
        for (size_t v = 0; v < COLUMNS; v++) {
            octet w = load_octet(type, line[v] + k * size);

            for (size_t r = 0; r < rows; r++)
                sum[r][v] = add_product(sum[r][v], x[r], w);
        }
    }
    float total[ROWS][COLUMNS];

    for (size_t r = 0; r < rows; r++)
        for (size_t v = 0; v < COLUMNS; v++)
            total[r][v] = sum_octet(sum[r][v]);
    for (size_t r = 0; r < rows; r++)
        for (size_t v = 0; v < columns; v++) {
            tally_real *c = g->c + (i + r) * g->row_c + j + v;

            if (k < inner)
                total[r][v] += sum_octet(
                    load_some(TALLY_STORED_REAL, a + r * g->row_a + k, inner - k) *
                    load_some(type, line[v] + k * size, inner - k));
            *c = (g->add ? *c : 0) + (tally_real)total[r][v];
        }
}

/* c += x b for `count` rows of b and n <= OCTET columns. */
INLINE void add_rows(tally_stored_type type, size_t count, const octet *x,
                     const char *b, size_t stride, size_t n, tally_real *c)
{
    octet sum = load_some(TALLY_STORED_REAL, c, n);

    for (size_t k = 0; k < count; k++)
        sum = add_product(sum, x[k], load_some(type, b + k * stride, n));
    for (size_t j = 0; j < n; j++)
        c[j] = (tally_real)sum[j];
}

/* c += a b for rows [k, k + count) of b. */
INLINE void combine_rows(tally_stored_type type, size_t count, const tally_gemm *g,
                         const char *b, size_t k)
{
    size_t size = tally_stored_size(type), stride = g->row_b * size, n = g->p.columns;

    b += k * stride;
    for (size_t i = 0; i < g->p.rows; i++) {
        tally_real *c = g->c + i * g->row_c;
        octet x[DEPTH];
        size_t j = 0;

        for (size_t u = 0; u < count; u++)
            x[u] = (float)g->a[i * g->row_a + k + u] - (octet){0};
        for (; j + OCTET <= n; j += OCTET)
            add_rows(type, count, x, b + j * size, stride, OCTET, c + j);
        if (j < n) add_rows(type, count, x, b + j * size, stride, n - j, c + j);
    }
}

INLINE void multiply_nn(tally_stored_type type, const tally_gemm *g, const char *b)
{
    size_t k = 0;

    for (size_t i = 0; !g->add && i < g->p.rows; i++)
        memset(g->c + i * g->row_c, 0, g->p.columns * sizeof *g->c);
    for (; k + DEPTH <= g->p.inner; k += DEPTH)
        combine_rows(type, DEPTH, g, b, k);
    for (; k < g->p.inner; k++)
        combine_rows(type, 1, g, b, k);
}

INLINE void multiply_all(tally_stored_type type, const tally_gemm *g, const char *b)
{
    if (g->turn == TALLY_NN) {
        multiply_nn(type, g, b);
        return;
    }
    for (size_t j = 0; j < g->p.columns; j += COLUMNS) {
        size_t i = 0;

        for (; i + ROWS <= g->p.rows; i += ROWS)
            multiply(type, ROWS, g, b, i, j);
        for (; i < g->p.rows; i++)
            multiply(type, 1, g, b, i, j);
    }
}

static void multiply_floats(const tally_gemm *g, const void *b)
{
    multiply_all(TALLY_STORED_F32, g, b);
}

static void multiply_quantized(const tally_gemm *g, tally_stored b)
{
    enum { TILE = 512, BLOCK = TALLY_QUANTIZED_BLOCK };

    /* Compiled like this file, so it fuses products and sums as this file does. */
    const tally_quantized_ops *type =
        (const void *)tally_quantized_members[b.type - TALLY_STORED_QUANTIZED];
    const bool nt = g->turn == TALLY_NT;
    const size_t rows = nt ? g->p.columns : g->p.inner,
                 width = nt ? g->p.inner : g->p.columns;
    const size_t stride = tally_stored_bytes(b.type, g->row_b);
    float tile[DEPTH][TILE];
    tally_gemm part = *g;

    if (nt && g->p.rows == 1 && width % BLOCK == 0) {
        for (size_t i = 0; i < rows; i++)
            g->c[i] = (g->add ? g->c[i] : 0) +
                      (tally_real)type->dot(g->a, (const char *)b.at + i * stride,
                                            width / BLOCK);
        return;
    }
    part.row_b = TILE;
    for (size_t i = 0; i < rows; i += DEPTH)
        for (size_t j = 0; j < width; j += TILE) {
            const size_t count = least(DEPTH, rows - i), n = least(TILE, width - j);
            const char *x =
                (const char *)b.at + i * stride + j / BLOCK * type->block_bytes;

            for (size_t r = 0; r < count; r++)
                type->dequantize(x + r * stride, (n + BLOCK - 1) / BLOCK, tile[r]);
            part.p.columns = nt ? count : n;
            part.p.inner = nt ? n : count;
            part.a = g->a + (nt ? j : i);
            part.c = g->c + (nt ? i : j);
            part.add = g->add || (nt ? j : i) > 0;
            multiply_floats(&part, tile);
        }
}

void tally_dots(const tally_gemm *g, tally_stored b)
{
    if (b.type >= TALLY_STORED_QUANTIZED) multiply_quantized(g, b);
    if (b.type == TALLY_STORED_F32) multiply_floats(g, b.at);
    if (b.type == TALLY_STORED_F16) multiply_all(TALLY_STORED_F16, g, b.at);
    if (b.type == TALLY_STORED_BF16) multiply_all(TALLY_STORED_BF16, g, b.at);
    if (b.type == TALLY_STORED_F64) multiply_all(TALLY_STORED_F64, g, b.at);
}
