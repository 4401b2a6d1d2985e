/* sparse_rows.h — samples as lists of (feature index, value). */

#ifndef TALLY_DATA_SPARSE_ROWS_H
#define TALLY_DATA_SPARSE_ROWS_H

#include "tally/source.h"

/* Compressed sparse rows: sample i has the entries [start[i], start[i + 1]), in any order.
 * Entries with the same index add up.  Starts as {0}; the arrays only grow. */
typedef struct tally_sparse_batch {
    size_t count, entries;
    size_t *start;
    uint32_t *index; /* less than the source's features */
    tally_real *value;
    size_t start_capacity, entry_capacity;
} tally_sparse_batch;

/* Empties the batch, which then takes up to `samples` samples. */
tally_status tally_sparse_batch_begin(tally_sparse_batch *b, size_t samples);

/* Ensures capacity for `more` further entries. */
tally_status tally_sparse_batch_reserve(tally_sparse_batch *b, size_t more);

static inline void tally_sparse_batch_add(tally_sparse_batch *b, size_t index,
                                          tally_real value)
{
    b->index[b->entries] = (uint32_t)index;
    b->value[b->entries++] = value;
}

static inline void tally_sparse_batch_end_sample(tally_sparse_batch *b)
{
    b->start[++b->count] = b->entries;
}

/* Appends the nonzeros of a dense vector as one sample. */
tally_status tally_sparse_batch_add_dense(tally_sparse_batch *b, const tally_real *x,
                                          size_t features);

/* A view of some samples, which must not be closed or appended to. */
static inline tally_sparse_batch tally_sparse_batch_slice(const tally_sparse_batch *b,
                                                          size_t first, size_t count)
{
    return (tally_sparse_batch){count, b->start[first + count] - b->start[first],
                                b->start + first, b->index, b->value};
}

void tally_sparse_batch_close(tally_sparse_batch *b);

/* The first member of the `inner` of a source that provides `sparse_rows`. */
typedef struct tally_sparse_source {
    /* Fetches samples as the source's fetch does, but appends to a batch that has begun.  NULL:
     * this data is dense. */
    tally_status (*fetch)(const tally_source *s, tally_split split,
                          const uint64_t *rows, size_t n, tally_sparse_batch *x,
                          int32_t *label);
    double mean_entries; /* of a training sample; the same on all ranks */
} tally_sparse_source;

/* Whether an embedding bag is faster than a dense layer.  entries: the nonzero features of a row. */
static inline bool tally_rows_are_sparse(double features, double entries)
{
    return features >= 1000 && features >= 10 * entries;
}

/* NULL if the source has only its dense fetch. */
const tally_sparse_source *tally_sparse_source_of(const tally_source *s);

/* x <- the samples, from any source; those of a dense one are compressed. */
tally_status tally_sparse_fetch(const tally_source *s, tally_split split,
                                const uint64_t *rows, size_t n, tally_sparse_batch *x,
                                int32_t *label);

/* The source's fetch, for callers that need only labels.  workspace: n × features values,
 * which a sparse source does not touch. */
tally_status tally_fetch_labels(const tally_source *s, tally_split split,
                                const uint64_t *rows, size_t n, tally_real *workspace,
                                int32_t *label);

#endif
