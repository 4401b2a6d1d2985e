/* low_rank.c — the products of PowerSGD, with the same bits on every processor.
 *
 * No product is fused with a sum, and each sum has one order:
 *
 *     M Q       32 sums, of every 32nd column; then the second half of these is added to the first, repeatedly
 *     M^T P     row by row within a band; then band by band
 *     P Q^T     column by column of P */

#include "kernels/device/tensors.h"

/* So many columns of a factor share a pass over the matrix. */
enum { FACTOR_GROUP = 4, ROW_SUMS = 32, ROW_VECTORS = ROW_SUMS / TALLY_LANES };

static_assert((int)LOW_RANK_TILE == (int)BLOCK, "a row of a tile is a block");

/* ---- M ---- */

/* Of the values [from, count) of v, which begins at a word. */
INLINE void update_nonzeros(const add_residual_arguments *a, size_t first, size_t from,
                            size_t count, const tally_real *v)
{
    WORDS_UNROLLED
    for (size_t at = 0; at < BLOCK; at += WORD) {
        if (at >= count) break;
        const size_t word = (first + at) / WORD;
        const uint64_t own = (~(uint64_t)0 >> (WORD - least(count - at, WORD))) &
                             (~(uint64_t)0 << (at ? 0 : from));
        const uint64_t bits = nonzero_bits(v, at) & own;

        if (THREAD != 0) continue;
        a->nonzero[word] = ~own ? (a->nonzero[word] & ~own) | bits : bits;
        if (a->has_zeros && bits != own) a->has_zeros[word / KERNEL_FLAG_WORDS] = 1;
    }
}

INLINE void add_block(const add_residual_arguments *a, size_t first, size_t from,
                      size_t count, tally_real *v)
{
    prefetch_ahead(a->residual + first, BLOCK * sizeof *v);
    EACH_OWN (k, i, from, count)
        v[k] += a->factor * a->residual[first + i];
    EACH_OWN (k, i, from, count)
        a->matrices[first + i] = v[k];
}

KERNEL_FUNCTION kernel_add_residual(const void *arguments, size_t first, size_t end)
{
    add_residual_arguments a = *(const add_residual_arguments *)arguments;
    const tally_span part = span_of_items(add_residual_words(a.span), first, end);

    for (size_t at = 0; at < part.count; at += BLOCK) {
        const size_t start = part.first + at, count = least(part.count - at, BLOCK);
        const size_t from = start < a.span.first ? a.span.first - start : 0;
        OWN_BLOCK(v);

        read_block(&a.tensors, start, count, v);
        if (a.nonzero) update_nonzeros(&a, start, from, count, v);
        if (from == 0 && count == BLOCK)
            add_block(&a, start, 0, BLOCK, v);
        else
            add_block(&a, start, from, count, v);
    }
}

/* ---- the items of the products ---- */

/* The matrix that has an item. */
INLINE const low_rank_matrix *find_matrix(const low_rank_arguments *a,
                                          low_rank_item kind, size_t item)
{
    size_t low = 0, high = a->count;

    while (high - low > 1) {
        const size_t middle = (low + high) / 2;

        if (a->list[middle].first_item[kind] <= item)
            low = middle;
        else
            high = middle;
    }
    return a->list + low;
}

/* Defines a kernel that calls function(&arguments, &matrix, number within the matrix) for each item. */
#define LOW_RANK_KERNEL(name, kind, function)                                          \
    KERNEL_FUNCTION kernel_##name(const void *arguments, size_t first, size_t end)     \
    {                                                                                  \
        low_rank_arguments a = *(const low_rank_arguments *)arguments;                 \
                                                                                       \
        for (size_t item = a.first + first; item < a.first + end;) {                   \
            const low_rank_matrix *found = find_matrix(&a, kind, item), m = *found;    \
                                                                                       \
            for (; item < least(a.first + end, found[1].first_item[kind]); item++)     \
                function(&a, &m, item - m.first_item[kind]);                           \
        }                                                                              \
    }

INLINE tally_span row_of(const low_rank_matrix *m, size_t row)
{
    const tally_span span = {m->span.first + row * m->columns,
                             least(m->span.count - row * m->columns, m->columns)};

    return span;
}

/* Member k of the group from column j on.  An incomplete group repeats the last column. */
INLINE size_t group_member(const low_rank_matrix *m, size_t j, size_t k)
{
    return least(j + k, m->rank - 1);
}

/* ---- P <- M Q ---- */

/* For the next ROW_SUMS of `left` columns, from `at` on.  A sum that begins with +0 is never -0, so a term of
 * 0 for a missing column changes nothing. */
INLINE void add_row_terms(const tally_real *x, const tally_real *const q[FACTOR_GROUP],
                          size_t at, size_t left,
                          tally_lanes sums[FACTOR_GROUP][ROW_VECTORS])
{
    UNROLLED
    for (size_t v = 0; v < ROW_VECTORS; v++) {
        const size_t i = v * TALLY_LANES;

        if (i >= left) break;
        const tally_lanes values = tally_lanes_load(x + at + i, left - i);

        UNROLLED
        for (size_t k = 0; k < FACTOR_GROUP; k++)
            sums[k][v] += values * tally_lanes_load(q[k] + at + i, left - i);
    }
}

INLINE void multiply_row_by_group(const low_rank_arguments *a, const low_rank_matrix *m,
                                  size_t row, size_t j)
{
    const tally_real *x = a->matrices + row_of(m, row).first, *q[FACTOR_GROUP];
    tally_lanes sums[FACTOR_GROUP][ROW_VECTORS] = {};
    size_t at = 0;

    UNROLLED
    for (size_t k = 0; k < FACTOR_GROUP; k++)
        q[k] = a->q + m->q + group_member(m, j, k) * m->columns;
    for (; at + ROW_SUMS <= m->columns; at += ROW_SUMS)
        add_row_terms(x, q, at, ROW_SUMS, sums);
    add_row_terms(x, q, at, m->columns - at, sums);
    UNROLLED
    for (size_t k = 0; k < FACTOR_GROUP; k++) {
        const tally_real sum = sum_vectors(sums[k], ROW_VECTORS);

        if (THREAD == 0 && j + k < m->rank) a->p[m->p + row * m->rank + j + k] = sum;
    }
}

INLINE void multiply_row(const low_rank_arguments *a, const low_rank_matrix *m,
                         size_t row)
{
    const tally_span span = row_of(m, row);

    for (size_t j = 0; j < m->rank; j += FACTOR_GROUP)
        multiply_row_by_group(a, m, row, j);
    if (m->rank) return;
    EACH_OF_THREAD (i, span.count)
        a->p[m->p + row * m->columns + i] = a->matrices[span.first + i];
}

/* ---- Q <- M^T P ---- */

/* x: `count` values of a row. */
INLINE void add_column_terms(const tally_real *x, size_t count,
                             const tally_real p[FACTOR_GROUP],
                             tally_real sums[FACTOR_GROUP][OWN_VALUES])
{
    EACH_OWN (own, i, 0, count) {
        const tally_real value = x[i];

        sums[0][own] += value * p[0];
        sums[1][own] += value * p[1];
        sums[2][own] += value * p[2];
        sums[3][own] += value * p[3];
    }
}

INLINE void multiply_tile_by_group(const low_rank_arguments *a,
                                   const low_rank_matrix *m, size_t band,
                                   tally_span columns, size_t j)
{
    alignas(64) tally_real sums[FACTOR_GROUP][OWN_VALUES] = {};
    const size_t row_bytes = m->columns * sizeof(tally_real);

    for (size_t row = band * m->band; row < least((band + 1) * m->band, m->rows);
         row++) {
        const tally_real *x = a->matrices + row_of(m, row).first + columns.first;
        tally_real p[FACTOR_GROUP];

        UNROLLED
        for (size_t k = 0; k < FACTOR_GROUP; k++)
            p[k] = a->p[m->p + row * m->rank + group_member(m, j, k)];
        prefetch_at(x, m->columns > BLOCK ? 2 * row_bytes : 4096,
                    columns.count * sizeof *x);
        if (columns.count == BLOCK)
            add_column_terms(x, BLOCK, p, sums);
        else
            add_column_terms(x, columns.count, p, sums);
    }
    UNROLLED
    for (size_t k = 0; k < FACTOR_GROUP; k++) {
        if (j + k >= m->rank) break;
        tally_real *to = a->partials + m->partials +
                         (band * m->rank + j + k) * m->columns + columns.first;

        EACH_OWN (own, i, 0, columns.count)
            to[i] = sums[k][own];
    }
}

INLINE void multiply_tile(const low_rank_arguments *a, const low_rank_matrix *m,
                          size_t tile)
{
    const size_t per_band = (m->columns + BLOCK - 1) / BLOCK,
                 first = tile % per_band * BLOCK;
    const tally_span columns = {first, least(m->columns - first, BLOCK)};

    for (size_t j = 0; j < m->rank; j += FACTOR_GROUP)
        multiply_tile_by_group(a, m, tile / per_band, columns, j);
}

INLINE void sum_block_of_bands(const low_rank_arguments *a, const low_rank_matrix *m,
                               size_t block)
{
    const size_t length = m->rank * m->columns, first = block * BLOCK,
                 count = least(length - first, BLOCK);
    OWN_BLOCK(sum);

    clear_block(sum);
    for (size_t band = 0; band < low_rank_bands(m); band++)
        EACH_OWN (k, i, 0, count)
            sum[k] += a->partials[m->partials + band * length + first + i];
    EACH_OWN (k, i, 0, count)
        a->q[m->q + first + i] = sum[k];
}

/* ---- A = P Q^T ---- */

/* own <- `count` values of a row of A, from a column on. */
INLINE void approximate(const low_rank_arguments *a, const low_rank_matrix *m,
                        size_t row, size_t column, size_t count, tally_real *own)
{
    const tally_real *p = a->p + m->p + row * m->rank, *q = a->q + m->q + column;
    const size_t n = m->columns;
    size_t j = 0;

    EACH_OWN (k, i, 0, count)
        own[k] = m->rank ? 0 : a->p[m->p + row * n + column + i];
    for (; j + FACTOR_GROUP <= m->rank; j += FACTOR_GROUP, q += FACTOR_GROUP * n) {
        const tally_real p0 = p[j], p1 = p[j + 1], p2 = p[j + 2], p3 = p[j + 3];

        EACH_OWN (k, i, 0, count)
            own[k] = own[k] + p0 * q[i] + p1 * q[n + i] + p2 * q[2 * n + i] +
                     p3 * q[3 * n + i];
    }
    for (; j < m->rank; j++, q += n)
        EACH_OWN (k, i, 0, count)
            own[k] += p[j] * q[i];
}

INLINE void keep_residual(const low_rank_arguments *a, bool is_exact, size_t first,
                          size_t count, const tally_real *approximation)
{
    OWN_BLOCK(rest);

    prefetch_ahead(a->matrices + first, count * sizeof *rest);
    EACH_OWN (k, i, 0, count)
        rest[k] =
            is_exact ? 0
                     : a->rate * (a->matrices[first + i] - a->share * approximation[k]);
    EACH_OWN (k, i, 0, count)
        a->residual[first + i] = rest[k];
}

/* A block of a row begins anywhere in a word. */
INLINE void mask_anywhere(const uint64_t *mask, size_t first, size_t count,
                          tally_real *own)
{
    uint64_t kept = ~(uint64_t)0;

    for (size_t word = first / WORD; word * WORD < first + count; word++)
        kept &= mask[word];
    if (!~kept) return;
    EACH_OWN (k, i, 0, count)
        own[k] = mask[(first + i) / WORD] >> (first + i) % WORD & 1 ? own[k] : 0;
}

INLINE void expand_part(low_rank_arguments *a, const low_rank_matrix *m, size_t row,
                        size_t column, size_t count)
{
    const size_t first = row_of(m, row).first + column;
    OWN_BLOCK(own);

    approximate(a, m, row, column, count, own);
    if (a->residual) keep_residual(a, m->rank == 0, first, count, own);
    if (a->mask) mask_anywhere(a->mask, first, count, own);
    write_block(&a->tensors, first, count, own);
}

INLINE void expand_row(low_rank_arguments *a, const low_rank_matrix *m, size_t row)
{
    const size_t count = row_of(m, row).count;

    for (size_t column = 0; column < count; column += BLOCK)
        expand_part(a, m, row, column, least(count - column, BLOCK));
}

LOW_RANK_KERNEL(multiply_rows, LOW_RANK_ROWS, multiply_row)
LOW_RANK_KERNEL(multiply_columns, LOW_RANK_TILES, multiply_tile)
LOW_RANK_KERNEL(sum_bands, LOW_RANK_SUMS, sum_block_of_bands)
LOW_RANK_KERNEL(expand_factors, LOW_RANK_ROWS, expand_row)
