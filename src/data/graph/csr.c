/* csr.c — a matrix by its entries, row by row (compressed sparse rows). */

#include "data/graph/csr.h"

#include "base/allocation.h"
#include "base/text.h"

#include <math.h>
#include <stdio.h>
#include <stdlib.h>

tally_status tally_csr_open(tally_csr *m, size_t rows, size_t columns, size_t entries)
{
    *m = (tally_csr){.rows = rows,
                     .columns = columns,
                     .first = tally_allocate(rows + 1, sizeof *m->first),
                     .column = tally_allocate(entries + 1, sizeof *m->column),
                     .value = tally_allocate(entries + 1, sizeof *m->value)};
    if (!m->first || !m->column || !m->value)
        return TALLY_FAIL(MEMORY, "no memory for %zu entries in %zu rows", entries,
                          rows);
    m->first[rows] = entries;
    return TALLY_OK;
}

void tally_csr_close(tally_csr *m)
{
    free(m->first);
    free(m->column);
    free(m->value);
    *m = (tally_csr){0};
}

void tally_csr_adopt(tally_csr *m, tally_sparse_batch *rows, size_t columns)
{
    *m = (tally_csr){rows->count, columns, rows->start, rows->index, rows->value};
    *rows = (tally_sparse_batch){0};
}

/* ---- reading ---- */

enum { DATA, INDICES, INDPTR, SHAPE, PARTS };

static tally_status find_parts(const tally_npz *z, const char *prefix,
                               tally_npy part[PARTS])
{
    static const char *const names[PARTS] = {"data", "indices", "indptr", "shape"};

    for (int i = 0; i < PARTS; i++) {
        char key[64];
        bool found;

        snprintf(key, sizeof key, "%s_%s", prefix, names[i]);
        TALLY_TRY(tally_npz_find(z, key, &part[i], &found));
        if (!found)
            return TALLY_FAIL(
                FORMAT,
                "%s has no %s; expected a graph as in gnn-benchmark: adj_* and "
                "attr_* in CSR format, and labels; or as in PyG: edge_index, x and y",
                z->name, key);
        if (part[i].dimensions != 1)
            return TALLY_FAIL(FORMAT, "%s has %zu dimensions, expected 1", part[i].name,
                              part[i].dimensions);
    }
    return TALLY_OK;
}

static tally_status read_shape(const tally_npy part[PARTS], tally_csr *m)
{
    const tally_npy *shape = &part[SHAPE];
    int64_t rows, columns;

    if (shape->count != 2)
        return TALLY_FAIL(FORMAT, "%s has %zu value%s, expected rows and columns",
                          shape->name, shape->count, tally_text_plural(shape->count));
    TALLY_TRY(tally_npy_integer(shape, 0, &rows));
    TALLY_TRY(tally_npy_integer(shape, 1, &columns));
    if (rows < 1 || columns < 1 || rows > INT32_MAX || columns > INT32_MAX)
        return TALLY_FAIL(FORMAT, "%s is %lld x %lld, expected 1 to %d each",
                          shape->name, (long long)rows, (long long)columns, INT32_MAX);
    m->rows = (size_t)rows;
    m->columns = (size_t)columns;
    if (part[INDPTR].count != m->rows + 1)
        return TALLY_FAIL(FORMAT,
                          "%s has %zu value%s, expected %zu, one more than rows",
                          part[INDPTR].name, part[INDPTR].count,
                          tally_text_plural(part[INDPTR].count), m->rows + 1);
    if (part[INDICES].count != part[DATA].count)
        return TALLY_FAIL(FORMAT, "%s has %zu value%s, expected %zu as the data",
                          part[INDICES].name, part[INDICES].count,
                          tally_text_plural(part[INDICES].count), part[DATA].count);
    return TALLY_OK;
}

/* From 0 to the number of entries, never down. */
static tally_status read_rows(const tally_npy *a, tally_csr *m, size_t entries)
{
    int64_t before = 0;

    for (size_t i = 0; i <= m->rows; i++) {
        int64_t value;

        TALLY_TRY(tally_npy_integer(a, i, &value));
        if (value < before || (uint64_t)value > entries || (i == 0 && value != 0) ||
            (i == m->rows && (uint64_t)value != entries))
            return TALLY_FAIL(FORMAT,
                              "%s: value %zu is %lld, expected to ascend from 0 to %zu",
                              a->name, i, (long long)value, entries);
        m->first[i] = (size_t)value;
        before = value;
    }
    return TALLY_OK;
}

static tally_status read_columns(const tally_npy *a, tally_csr *m)
{
    for (size_t i = 0; i < m->rows; i++) {
        for (size_t k = m->first[i]; k < m->first[i + 1]; k++) {
            int64_t value;

            TALLY_TRY(tally_npy_integer(a, k, &value));
            if (value < 0 || value >= (int64_t)m->columns)
                return TALLY_FAIL(FORMAT,
                                  "%s: value %zu, in row %zu, is %lld; expected from 0 "
                                  "and below %zu",
                                  a->name, k, i, (long long)value, m->columns);
            m->column[k] = (uint32_t)value;
        }
    }
    return TALLY_OK;
}

static tally_status read_values(const tally_npy *a, tally_csr *m)
{
    for (size_t k = 0; k < a->count; k++) {
        m->value[k] = (tally_real)tally_npy_real(a, k);
        if (!isfinite(m->value[k]))
            return TALLY_FAIL(FORMAT, "%s: value %zu is %g, expected a finite number",
                              a->name, k, tally_npy_real(a, k));
    }
    return TALLY_OK;
}

typedef struct entry {
    uint32_t column;
    tally_real value;
} entry;

static int compare(const void *a, const void *b)
{
    const entry *x = a, *y = b;

    if (x->column != y->column) return x->column > y->column ? 1 : -1;
    return (x->value > y->value) - (x->value < y->value);
}

tally_status tally_csr_sort_rows(tally_csr *m, const char *name)
{
    size_t longest = 0, used = 0;

    for (size_t i = 0; i < m->rows; i++)
        if (m->first[i + 1] - m->first[i] > longest)
            longest = m->first[i + 1] - m->first[i];
    TALLY_SCOPED entry *row = tally_allocate(longest + 1, sizeof *row);
    if (!row) return TALLY_FAIL(MEMORY, "no memory for a row of %zu values", longest);
    for (size_t i = 0; i < m->rows; i++) {
        size_t first = m->first[i], n = m->first[i + 1] - first;

        for (size_t k = 0; k < n; k++)
            row[k] = (entry){m->column[first + k], m->value[first + k]};
        qsort(row, n, sizeof *row, compare);
        m->first[i] = used;
        for (size_t k = 0; k < n; used++) {
            m->column[used] = row[k].column;
            m->value[used] = row[k++].value;
            while (k < n && row[k].column == m->column[used])
                m->value[used] += row[k++].value;
            if (!isfinite(m->value[used]))
                return TALLY_FAIL(FORMAT, "%s: the sum of a repeated entry overflows",
                                  name);
        }
    }
    m->first[m->rows] = used;
    return TALLY_OK;
}

tally_status tally_csr_read(tally_csr *m, const tally_npz *z, const char *prefix)
{
    tally_npy part[PARTS];

    *m = (tally_csr){0};
    TALLY_TRY(find_parts(z, prefix, part));
    TALLY_TRY(read_shape(part, m));
    TALLY_TRY(tally_csr_open(m, m->rows, m->columns, part[DATA].count));
    TALLY_TRY(read_rows(&part[INDPTR], m, part[DATA].count));
    TALLY_TRY(read_columns(&part[INDICES], m));
    TALLY_TRY(read_values(&part[DATA], m));
    return tally_csr_sort_rows(m, part[DATA].name);
}

size_t tally_csr_find(const tally_csr *m, size_t row, size_t column)
{
    size_t first = m->first[row];

    for (size_t end = m->first[row + 1]; first < end;) {
        const size_t k = first + (end - first) / 2;

        if (m->column[k] < column)
            first = k + 1;
        else
            end = k;
    }
    return first;
}

void tally_csr_scale_rows(tally_csr *m)
{
    for (size_t i = 0; i < m->rows; i++) {
        double squares = 0;

        for (size_t k = m->first[i]; k < m->first[i + 1]; k++)
            squares += (double)m->value[k] * (double)m->value[k];
        for (size_t k = m->first[i]; squares > 0 && k < m->first[i + 1]; k++)
            m->value[k] = (tally_real)((double)m->value[k] / sqrt(squares));
    }
}
