/* sparse_rows.c — samples as lists of (feature index, value). */

#include "data/sparse_rows.h"

#include "base/allocation.h"
#include "base/declaration.h"
#include "base/scalar.h"
#include "data/split/renumbered.h"

#include <math.h>
#include <stdlib.h>

tally_status tally_sparse_batch_begin(tally_sparse_batch *b, size_t samples)
{
    b->count = b->entries = 0;
    return tally_array_reserve(&b->start, &b->start_capacity, samples + 1,
                               sizeof *b->start);
}

tally_status tally_sparse_batch_reserve(tally_sparse_batch *b, size_t more)
{
    const size_t needed = b->entries + more;
    size_t capacity = b->entry_capacity;

    if (needed <= capacity) return TALLY_OK;
    TALLY_TRY(tally_array_reserve(&b->index, &capacity, needed, sizeof *b->index));
    return tally_array_reserve(&b->value, &b->entry_capacity, needed, sizeof *b->value);
}

tally_status tally_sparse_batch_add_dense(tally_sparse_batch *b, const tally_real *x,
                                          size_t features)
{
    for (size_t i = 0; i < features; i++) {
        if (fpclassify(x[i]) == FP_ZERO) continue;
        TALLY_TRY(tally_sparse_batch_reserve(b, 1));
        tally_sparse_batch_add(b, i, x[i]);
    }
    tally_sparse_batch_end_sample(b);
    return TALLY_OK;
}

void tally_sparse_batch_close(tally_sparse_batch *b)
{
    free(b->start);
    free(b->index);
    free(b->value);
    *b = (tally_sparse_batch){0};
}

const tally_sparse_source *tally_sparse_source_of(const tally_source *s)
{
    const tally_sparse_source *sparse = s->inner;

    if (!s->ops || !sparse || !tally_provides(&s->ops->about, NULL, "sparse_rows"))
        return NULL;
    return sparse->fetch ? sparse : NULL;
}

tally_status tally_sparse_fetch(const tally_source *s, tally_split split,
                                const uint64_t *rows, size_t n, tally_sparse_batch *x,
                                int32_t *label)
{
    const tally_sparse_source *sparse = tally_sparse_source_of(s);
    const size_t labels = s->labels ? s->labels : 1;

    TALLY_TRY(tally_sparse_batch_begin(x, n));
    for (size_t first = 0; sparse && first < n; first += TALLY_RENUMBER_CHUNK) {
        const size_t count = tally_min(n - first, TALLY_RENUMBER_CHUNK);
        uint64_t chunk[TALLY_RENUMBER_CHUNK];

        TALLY_TRY(sparse->fetch(
            s, split, tally_original_rows(s, split, rows + first, count, chunk), count,
            x, label + first * labels));
    }
    for (size_t i = 0; !sparse && i < n; i++) { /* each is compressed in place */
        TALLY_TRY(tally_sparse_batch_reserve(x, s->features));
        tally_real *dense = x->value + x->entries;

        TALLY_TRY(s->ops->fetch(s, split, rows + i, 1, dense, label + i * labels));
        TALLY_TRY(tally_sparse_batch_add_dense(x, dense, s->features));
    }
    return TALLY_OK;
}

tally_status tally_fetch_labels(const tally_source *s, tally_split split,
                                const uint64_t *rows, size_t n, tally_real *workspace,
                                int32_t *label)
{
    tally_sparse_batch x = {0};

    if (!tally_sparse_source_of(s))
        return s->ops->fetch(s, split, rows, n, workspace, label);
    const tally_status status = tally_sparse_fetch(s, split, rows, n, &x, label);

    tally_sparse_batch_close(&x);
    return status;
}
