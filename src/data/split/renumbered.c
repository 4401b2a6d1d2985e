/* renumbered.c — a source in which some rows have swapped their numbers. */

#include "data/split/renumbered.h"

#include "base/scalar.h"
#include "data/compare.h"

#include <stdlib.h>
#include <string.h>

typedef struct renumbered {
    tally_source_ops ops; /* first, so that s->ops leads to this struct */
    struct renumbered *self;
    const tally_source_ops *base;
    size_t count;
    tally_row_swap swaps[]; /* sorted by split and row */
} renumbered;

static int compare_swaps(const void *a, const void *b)
{
    const tally_row_swap *x = a, *y = b;

    return x->split != y->split ? (int)x->split - (int)y->split
                                : tally_compare_uint64(&x->row, &y->row);
}

static void close_renumbered(tally_source *s)
{
    renumbered *t = ((const renumbered *)(const void *)s->ops)->self;

    s->ops = t->base;
    free(t);
    if (s->ops->close) s->ops->close(s);
}

const uint64_t *tally_original_rows(const tally_source *s, tally_split split,
                                    const uint64_t *rows, size_t n, uint64_t *workspace)
{
    if (s->ops->close != close_renumbered) return rows;
    const renumbered *t = (const void *)s->ops;

    for (size_t i = 0; i < n; i++) {
        const tally_row_swap *found =
            bsearch(&(tally_row_swap){.row = rows[i], .split = split}, t->swaps,
                    t->count, sizeof *found, compare_swaps);

        workspace[i] = found ? found->becomes : rows[i];
    }
    return workspace;
}

static tally_status fetch(const tally_source *s, tally_split split,
                          const uint64_t *rows, size_t n, tally_real *x, int32_t *label)
{
    const renumbered *t = (const void *)s->ops;
    uint64_t chunk[TALLY_RENUMBER_CHUNK];

    for (size_t first = 0; first < n; first += TALLY_RENUMBER_CHUNK) {
        const size_t count = tally_min(n - first, TALLY_RENUMBER_CHUNK);

        TALLY_TRY(t->base->fetch(
            s, split, tally_original_rows(s, split, rows + first, count, chunk), count,
            x + first * s->features, label + first));
    }
    return TALLY_OK;
}

tally_status tally_source_renumber(tally_source *s, const tally_row_swap *swaps,
                                   size_t count)
{
    renumbered *t = malloc(sizeof *t + count * sizeof *swaps);

    if (!t) return TALLY_FAIL(MEMORY, "no memory to renumber %zu rows", count);
    *t = (renumbered){*s->ops, t, s->ops, count};
    memcpy(t->swaps, swaps, count * sizeof *swaps);
    qsort(t->swaps, count, sizeof *swaps, compare_swaps);
    t->ops.fetch = fetch;
    t->ops.close = close_renumbered;
    s->ops = &t->ops;
    return TALLY_OK;
}
