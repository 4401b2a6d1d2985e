/* scaling.c — scales the columns of node features, by their statistics over all nodes.
 *
 *     dense: most values are nonzero, and they differ    as the column of a table (blocks/statistics.c)
 *     any other                                          x / magnitude, so zeros and 0/1 columns stay
 *
 * The magnitude of a column is the root mean square of its nonzero values.  Word counts and embeddings
 * carry information in their magnitudes, so `auto` leaves a matrix whose columns are comparable.
 * The schema stores [from, by, asinh] for each column. */

#include "base/scalar.h"
#include "data/graph/node_features.h"
#include "data/tabular/blocks/statistics.h"

#include <stdlib.h>

enum { SAMPLE_ROWS = 4096 };

/* The columns are comparable if none is further than MAX_RATIO from their median magnitude or has a mean of
 * more standard deviations, and if that median is between 1 / MAX_INVERSE and MAX_RATIO. */
enum { MAX_RATIO = 8, MAX_INVERSE = 1000 };

static double magnitude(const tally_moments *nonzero)
{
    return nonzero->count > 0
               ? sqrt(nonzero->mean * nonzero->mean + nonzero->squares / nonzero->count)
               : 1;
}

static bool is_dense(const tally_moments *nonzero, size_t rows)
{
    return 2 * nonzero->count > (double)rows && nonzero->min < nonzero->max;
}

static tally_moments with_zeros(tally_moments m, size_t rows)
{
    tally_moments_merge(&m, &(tally_moments){.count = (double)rows - m.count});
    return m;
}

/* A rare word may have large counts, so a column is too large only by its values in all rows. */
static bool are_comparable(const tally_csr *m, const tally_moments *nonzero,
                           double *sorted)
{
    size_t n = 0;

    for (size_t c = 0; c < m->columns; c++)
        if (nonzero[c].count > 0) sorted[n++] = magnitude(&nonzero[c]);
    qsort(sorted, n, sizeof *sorted, tally_compare_doubles);
    const double median = n ? sorted[(n - 1) / 2] : 1;

    for (size_t c = 0; c < m->columns; c++) {
        const tally_moments all = with_zeros(nonzero[c], m->rows);
        const double deviation = sqrt(all.squares / all.count);

        if (magnitude(&all) > MAX_RATIO * median ||
            (is_dense(&nonzero[c], m->rows) &&
             MAX_RATIO * deviation < fmax(median, fabs(all.mean))))
            return false;
    }
    return median <= MAX_RATIO && median * MAX_INVERSE >= 1;
}

static double value_at(const tally_csr *m, size_t row, size_t column)
{
    const size_t k = tally_csr_find(m, row, column);

    return k < m->first[row + 1] && m->column[k] == column ? (double)m->value[k] : 0;
}

static tally_status fit_dense(const tally_csr *m, size_t column, tally_moments all,
                              tally_column *to)
{
    const size_t n = m->rows < SAMPLE_ROWS ? m->rows : SAMPLE_ROWS;
    double sample[SAMPLE_ROWS];

    for (size_t i = 0; i < n; i++)
        sample[i] = value_at(m, i * m->rows / n, column);
    const tally_number_summary summary = tally_number_summary_of(&all, sample, NULL, n);

    return tally_number_summaries_fit(to, &summary, 1, TALLY_TABLE_AUTO, false);
}

tally_status tally_node_scaling_fit(const tally_csr *features, int scale, json_t *to)
{
    if (scale == TALLY_NODE_SCALE_NONE) return TALLY_OK;
    TALLY_SCOPED tally_moments *nonzero =
        tally_allocate(features->columns, sizeof *nonzero);
    TALLY_SCOPED double *workspace =
        tally_allocate(features->columns, sizeof *workspace);
    json_auto_t *scaling = json_array();

    if (!nonzero || !workspace)
        return TALLY_FAIL(MEMORY, "no memory for %zu columns", features->columns);
    for (size_t k = 0; k < features->first[features->rows]; k++) {
        const double x = (double)features->value[k];

        if (fabs(x) > 0)
            tally_moments_merge(&nonzero[features->column[k]],
                                &(tally_moments){1, x, x, x});
    }
    if (scale == TALLY_NODE_SCALE_AUTO && are_comparable(features, nonzero, workspace))
        return TALLY_OK;
    for (size_t c = 0; c < features->columns; c++) {
        char name[24];
        tally_column column = {.name = name, .by = magnitude(&nonzero[c])};

        snprintf(name, sizeof name, "%zu", c + 1);
        if (is_dense(&nonzero[c], features->rows))
            TALLY_TRY(fit_dense(features, c, with_zeros(nonzero[c], features->rows),
                                &column));
        if (json_array_append_new(scaling, json_pack("[f, f, b]", column.from,
                                                     column.by, column.asinh)) != 0)
            return TALLY_FAIL(FORMAT, "feature %s is too large to be scaled", name);
    }
    return json_object_set(to, "scaling", scaling) == 0
               ? TALLY_OK
               : TALLY_FAIL(MEMORY, "no memory for a schema");
}

/* shifted: the columns in which 0 becomes another value, ascending, and then UINT32_MAX. */
static void scale_row(const tally_csr *m, size_t row, const tally_column *column,
                      const uint32_t *shifted, tally_sparse_batch *to)
{
    for (size_t k = m->first[row]; k < m->first[row + 1] || *shifted != UINT32_MAX;) {
        const bool is_stored = k < m->first[row + 1] && m->column[k] <= *shifted;
        const uint32_t c = is_stored ? m->column[k] : *shifted;

        tally_sparse_batch_add(
            to, c,
            tally_column_scale(&column[c], is_stored ? (double)m->value[k++] : 0));
        shifted += c == *shifted;
    }
    tally_sparse_batch_end_sample(to);
}

tally_status tally_node_scaling_apply(tally_csr *features, const json_t *scaling)
{
    const size_t columns = features->columns;
    TALLY_SCOPED tally_column *column = tally_allocate(columns, sizeof *column);
    TALLY_SCOPED uint32_t *shifted = tally_allocate(columns + 1, sizeof *shifted);
    __attribute__((cleanup(tally_sparse_batch_close))) tally_sparse_batch scaled = {0};
    size_t count = 0;

    if (!column || !shifted)
        return TALLY_FAIL(MEMORY, "no memory for %zu columns", columns);
    if (json_array_size(scaling) != columns)
        return TALLY_FAIL(
            FORMAT, "the nodes have %zu features, but the model was trained with %zu",
            columns, json_array_size(scaling));
    for (uint32_t c = 0; c < columns; c++) {
        int uses_asinh;

        if (json_unpack(json_array_get(scaling, c), "[F, F, b]", &column[c].from,
                        &column[c].by, &uses_asinh) != 0 ||
            !(column[c].by > 0))
            return TALLY_FAIL(FORMAT, "schema: feature %u has an invalid scaling",
                              c + 1);
        column[c].asinh = uses_asinh != 0;
        if (fabs(column[c].from) > 0) shifted[count++] = c;
    }
    shifted[count] = UINT32_MAX;
    TALLY_TRY(tally_sparse_batch_begin(&scaled, features->rows));
    for (size_t v = 0; v < features->rows; v++) {
        TALLY_TRY(tally_sparse_batch_reserve(&scaled, columns));
        scale_row(features, v, column, shifted, &scaled);
    }
    tally_csr_close(features);
    tally_csr_adopt(features, &scaled, columns);
    return TALLY_OK;
}
