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

/* Vector number v of the `left` values from x on, with zeros after these. */
INLINE tally_lanes load_vector(const tally_real *x, size_t v, size_t left)
{
    return v * TALLY_LANES < left
               ? tally_lanes_load(x + v * TALLY_LANES, left - v * TALLY_LANES)
               : repeat(0);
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
    for (; at + ROW_SUMS <= m->columns; at += ROW_SUMS) {
        prefetch_at(x + at, LOW_RANK_CACHED * sizeof *x, ROW_SUMS * sizeof *x);
        add_row_terms(x, q, at, ROW_SUMS, sums);
    }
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

/* x: the first of `left` values of a row, which belong to the sums from `at` on. */
INLINE void add_column_terms(const tally_real *x, size_t left,
                             const tally_real p[FACTOR_GROUP],
                             tally_real sums[FACTOR_GROUP][OWN_VALUES], size_t at)
{
    UNROLLED
    for (size_t v = 0; v < WORD_VECTORS; v++) {
        const tally_lanes values = load_vector(x, v, left);
        const size_t i = at + v * TALLY_LANES;

        UNROLLED
        for (size_t k = 0; k < FACTOR_GROUP; k++)
            lanes_put(lanes_get(sums[k], i) + values * p[k], sums[k], i);
    }
}

INLINE void add_tile_row(const low_rank_arguments *a, const low_rank_matrix *m,
                         size_t row, tally_span columns, size_t j,
                         tally_real sums[FACTOR_GROUP][OWN_VALUES])
{
    const tally_real *x = a->matrices + row_of(m, row).first + columns.first;
    const size_t ahead = (m->columns > BLOCK ? 2 * m->columns : 2 * BLOCK) * sizeof *x;
    tally_real p[FACTOR_GROUP];

    UNROLLED
    for (size_t k = 0; k < FACTOR_GROUP; k++)
        p[k] = a->p[m->p + row * m->rank + group_member(m, j, k)];
    WORDS_UNROLLED
    for (size_t at = 0; at < BLOCK; at += WORD) {
        if (at >= columns.count) break;
        prefetch_at(x + at, ahead, WORD * sizeof *x);
        if (at + WORD <= columns.count)
            add_column_terms(x + at, WORD, p, sums, at);
        else
            add_column_terms(x + at, columns.count - at, p, sums, at);
    }
}

INLINE void multiply_tile_by_group(const low_rank_arguments *a,
                                   const low_rank_matrix *m, size_t band,
                                   tally_span columns, size_t j)
{
    alignas(64) tally_real sums[FACTOR_GROUP][OWN_VALUES] = {};

    for (size_t row = band * m->band; row < least((band + 1) * m->band, m->rows); row++)
        add_tile_row(a, m, row, columns, j, sums);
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

/* x <- the first of `left` values of a row of A, from a column on. */
INLINE void approximate_word(const low_rank_arguments *a, const low_rank_matrix *m,
                             size_t row, size_t column, size_t left,
                             tally_lanes x[WORD_VECTORS])
{
    const tally_real *p = a->p + m->p + row * (m->rank ? m->rank : m->columns),
                     *q = a->q + m->q + column;

    UNROLLED
    for (size_t v = 0; v < WORD_VECTORS; v++)
        x[v] = m->rank ? repeat(0) : load_vector(p + column, v, left);
    for (size_t j = 0; j < m->rank; j++, q += m->columns) {
        UNROLLED
        for (size_t v = 0; v < WORD_VECTORS; v++)
            x[v] += p[j] * load_vector(q, v, left);
    }
}

INLINE void keep_residual(const low_rank_arguments *a, bool is_exact, size_t first,
                          size_t left, const tally_lanes approximation[WORD_VECTORS])
{
    prefetch_ahead(a->matrices + first, WORD * sizeof(tally_real));
    UNROLLED
    for (size_t v = 0; v < WORD_VECTORS; v++) {
        const size_t at = v * TALLY_LANES;
        const tally_lanes rest = a->rate * (load_vector(a->matrices + first, v, left) -
                                            a->share * approximation[v]);

        if (at < left)
            tally_lanes_store(is_exact ? repeat(0) : rest, a->residual + first + at,
                              left - at);
    }
}

/* own, from `at` on <- a word of A. */
INLINE void expand_word(const low_rank_arguments *a, const low_rank_matrix *m,
                        size_t row, size_t column, size_t left, tally_real *own,
                        size_t at)
{
    tally_lanes x[WORD_VECTORS];

    approximate_word(a, m, row, column, left, x);
    if (a->residual)
        keep_residual(a, m->rank == 0, row_of(m, row).first + column, left, x);
    UNROLLED
    for (size_t v = 0; v < WORD_VECTORS; v++)
        lanes_put(x[v], own, at + v * TALLY_LANES);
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

    skip_tensors(&a->tensors, first);
    WORDS_UNROLLED
    for (size_t at = 0; at < BLOCK; at += WORD) {
        if (at >= count) break;
        prefetch_word(a->tensors, first + at);
        if (at + WORD <= count)
            expand_word(a, m, row, column + at, WORD, own, at);
        else
            expand_word(a, m, row, column + at, count - at, own, at);
    }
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
