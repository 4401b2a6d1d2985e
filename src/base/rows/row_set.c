/* row_set.c — some rows of a matrix: the gradient of an embedding table.
 *
 * Distinct rows are found by a hash table with linear probing.  Its size follows the batch,
 * so it stays in the cache however large the matrix is. */

#include "base/rows/row_set.h"

#include "base/allocation.h"

#include <stdlib.h>
#include <string.h>

/* tally_tensor is public and cannot gain a field, so the name identifies the table. */
const tally_tensor *tally_layout_table(const tally_layout *layout)
{
    const tally_tensor *t = layout->tensors;

    if (layout->count == 0 || strcmp(t->name, "embedding_bag1.table") != 0) return NULL;
    return t->dimensions == 2 && t->span.count == t->shape[0] * t->shape[1] ? t : NULL;
}

tally_status tally_layout_without_table(const tally_layout *layout, tally_layout *dense)
{
    for (size_t i = 1; i < layout->count; i++) {
        const tally_tensor *t = &layout->tensors[i];

        TALLY_TRY(tally_layout_add(dense, t->name, t->kind, t->dimensions, t->shape));
        dense->tensors[i - 1].decays = t->decays;
    }
    return TALLY_OK;
}

static tally_status reserve_rows(tally_row_set *s, size_t count)
{
    return tally_array_reserve(&s->row, &s->row_capacity, count + 1, sizeof *s->row);
}

tally_status tally_row_set_resize(tally_row_set *s, size_t count)
{
    TALLY_TRY(reserve_rows(s, count));
    TALLY_TRY(tally_array_reserve(&s->value, &s->value_capacity, count * s->width + 1,
                                  sizeof *s->value));
    s->count = count;
    return TALLY_OK;
}

/* A slot holds a position + 1, or 0.  Whether an index is new is unpredictable, so only
 * collisions branch: an empty slot points to the next position, which has the index. */
static size_t find_distinct(uint32_t *restrict slot, unsigned bits,
                            uint32_t *restrict index, size_t n, uint32_t *restrict row)
{
    const size_t mask = ((size_t)1 << bits) - 1;
    uint32_t count = 0;

    memset(slot, 0, (mask + 1) * sizeof *slot);
    for (size_t i = 0; i < n; i++) {
        const uint32_t key = index[i];
        size_t h = (size_t)(key * UINT64_C(0x9E3779B97F4A7C15) >> (64 - bits));
        uint32_t position;

        row[count] = key;
        for (;; h = (h + 1) & mask) {
            position = slot[h] - 1 < count ? slot[h] - 1 : count;
            if (row[position] == key) break;
        }
        slot[h] = position + 1;
        index[i] = position;
        count += position == count;
    }
    return count;
}

tally_status tally_row_set_collect(tally_row_set *s, uint32_t *index, size_t n)
{
    unsigned bits = 1;

    while (((size_t)1 << bits) < 2 * n)
        bits++;
    TALLY_TRY(reserve_rows(s, n));
    TALLY_TRY(tally_array_reserve(&s->workspace, &s->workspace_capacity,
                                  (size_t)1 << bits, sizeof *s->workspace));
    TALLY_TRY(
        tally_row_set_resize(s, find_distinct(s->workspace, bits, index, n, s->row)));
    memset(s->value, 0, s->count * s->width * sizeof *s->value);
    return TALLY_OK;
}

void tally_row_set_close(tally_row_set *s)
{
    free(s->row);
    free(s->value);
    free(s->workspace);
    *s = (tally_row_set){.width = s->width};
}

/* ---- copies ---- */

#define ALWAYS_INLINE static inline __attribute__((always_inline))

ALWAYS_INLINE void prefetch_row(const tally_real *row, size_t width)
{
    for (size_t k = 0; k < width; k += 64 / sizeof *row)
        __builtin_prefetch(row + k, 0, 2);
}

/* A gather waits for memory, so it keeps many cache misses in flight. */
ALWAYS_INLINE void copy_rows(const tally_real *from, size_t width, const uint32_t *row,
                             size_t count, tally_real *to, bool gathers)
{
    enum { AHEAD = 48 };

    for (size_t i = 0; gathers && i < AHEAD && i < count; i++)
        prefetch_row(from + row[i] * width, width);
    for (size_t i = 0; i < count; i++) {
        if (gathers && i + AHEAD < count)
            prefetch_row(from + row[i + AHEAD] * width, width);
        memcpy(to + (gathers ? i : row[i]) * width,
               from + (gathers ? row[i] : i) * width, width * sizeof *to);
    }
}

/* Copies of a constant size are inlined. */
ALWAYS_INLINE void copy_by_width(const tally_real *from, size_t width,
                                 const uint32_t *row, size_t count, tally_real *to,
                                 bool gathers)
{
    if (width == 1)
        copy_rows(from, 1, row, count, to, gathers);
    else if (width == 2)
        copy_rows(from, 2, row, count, to, gathers);
    else if (width == 8)
        copy_rows(from, 8, row, count, to, gathers);
    else if (width == 16)
        copy_rows(from, 16, row, count, to, gathers);
    else
        copy_rows(from, width, row, count, to, gathers);
}

void tally_rows_gather(const tally_real *table, size_t width, const uint32_t *row,
                       size_t count, tally_real *packed)
{
    copy_by_width(table, width, row, count, packed, true);
}

void tally_rows_scatter(const tally_real *packed, size_t width, const uint32_t *row,
                        size_t count, tally_real *table)
{
    copy_by_width(packed, width, row, count, table, false);
}
