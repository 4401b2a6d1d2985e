/* low_rank.h — the kernels of PowerSGD.  It is a part of kernels.h. */

#ifndef TALLY_KERNELS_DEVICE_KERNEL_LOW_RANK_H
#define TALLY_KERNELS_DEVICE_KERNEL_LOW_RANK_H

/* matrices <- the tensors + factor residual.  `matrices` may be the residual, or the tensors' memory.
 * The items are those of add_residual_words(span). */
typedef struct add_residual_arguments {
    device_tensors tensors;
    tally_span span;
    const tally_real *residual;
    tally_real *matrices, factor;
    /* As for sign_feedback.  The bits outside of the span stay as they are. */
    uint64_t *nonzero;
    unsigned char *has_zeros;
} add_residual_arguments;

static inline tally_span add_residual_words(tally_span span)
{
    const tally_span words = {span.first / 64 * 64, span.first % 64 + span.count};

    return words;
}

/* The items of the other kernels: a row; a band of rows in LOW_RANK_TILE columns; so many values of Q. */
typedef enum low_rank_item {
    LOW_RANK_ROWS,
    LOW_RANK_TILES,
    LOW_RANK_SUMS,
    LOW_RANK_ITEMS
} low_rank_item;

enum { LOW_RANK_TILE = 512 };

/* A CPU's core takes add_residual and multiply_rows in turns, for so many values, which stay in its cache. */
enum { LOW_RANK_CACHED = 1 << 14 };

/* A matrix M with the factors P, of rows x rank, and Q, which is stored transposed: rank x columns.  With
 * rank 0, P is M itself, and the last row may be shorter. */
typedef struct low_rank_matrix {
    tally_span span;
    size_t rows, columns, rank;
    size_t p, q; /* where its factors begin */
    size_t band,
        partials; /* the rows of a band; where the first of the bands' terms of Q begins */
    size_t first_item[LOW_RANK_ITEMS];
} low_rank_matrix;

static inline size_t low_rank_bands(const low_rank_matrix *m)
{
    return m->rank ? (m->rows + m->band - 1) / m->band : 0;
}

/*     multiply_rows      P <- M Q
 *     multiply_columns   partials <- M^T P, for each band
 *     sum_bands          Q <- the sum of these
 *     expand_factors     A = P Q^T.  If there is a residual, it becomes rate (M - share A), or 0 with rank 0.
 *                        If there are tensors, A is stored there, with zeros where the mask is clear. */
typedef struct low_rank_arguments {
    const low_rank_matrix *list; /* one more has only the numbers of all items */
    size_t count, first;         /* of the list; the number of item 0 */
    const tally_real *matrices;
    tally_real *p, *q, *partials, *residual;
    tally_real rate, share;
    device_tensors tensors;
    const uint64_t *mask;
} low_rank_arguments;

typedef low_rank_arguments multiply_rows_arguments, multiply_columns_arguments,
    sum_bands_arguments, expand_factors_arguments;

#endif
