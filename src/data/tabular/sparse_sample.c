/* sparse_sample.c — evenly spaced training rows of narrow LIBSVM data, for the quantiles of its features.
 *
 * Each unit's summary has dense rows of doubles, with the label last.  The first holds its products. */

#include "data/tabular/sparse_sample.h"

#include "base/allocation.h"
#include "base/scalar.h"
#include "data/units/ragged.h"

#include <stdlib.h>

enum { SAMPLE_ROWS = 1024 };

/* The sampled rows before `row`.  They do not depend on how the data is divided into units. */
static size_t count_sampled(uint64_t row, uint64_t rows)
{
    return tally_divide_up(row * tally_min(SAMPLE_ROWS, rows), rows);
}

static tally_status sample_unit(void *context, size_t unit, void *workspace,
                                tally_unit_writer *to)
{
    const tally_sparse_split *train = *(const tally_sparse_split **)context;
    const tally_store_index *index = tally_store_index_of(train->input.store);
    const tally_unit_info *u = &index->unit[index->first_own + unit];
    const size_t width = train->counts.indices + 1,
                 before = count_sampled(u->first_row, index->rows),
                 wanted = count_sampled(u->first_row + u->rows, index->rows) - before;
    TALLY_SCOPED double *rows = tally_allocate((1 + wanted) * width, sizeof *rows);
    size_t seen = 0, taken = 0;
    tally_cursor c = {0};

    (void)workspace;
    if (!rows) return TALLY_FAIL(MEMORY, "no memory to scale %zu features", width);
    for (size_t b = u->first_block; b < u->first_block + u->blocks; b++) {
        TALLY_TRY(tally_store_seek_block(train->input.store, b, &c));
        const uint32_t *id = c.array[TALLY_RAGGED_IDS].at;
        const tally_real *value = c.array[TALLY_RAGGED_VALUES].at;
        const double *label = c.array[TALLY_RAGGED_LABELS].at;

        for (c.row = 0; c.row < c.array[TALLY_RAGGED_LABELS].bytes / sizeof *label;
             c.row++) {
            const tally_span span = tally_ragged_row(&c);
            const bool takes =
                taken < wanted &&
                count_sampled(u->first_row + ++seen, index->rows) > before + taken;
            double *row = takes ? rows + ++taken * width : NULL;

            for (size_t k = span.first; k < span.first + span.count; k++) {
                rows[id[k]] += (double)value[k] * label[c.row];
                if (row) row[id[k]] = (double)value[k];
            }
            if (row) row[width - 1] = label[c.row];
        }
        tally_store_done_with(train->input.store, b);
    }
    tally_strbuf_add(tally_unit_summary(to), rows, (1 + taken) * width * sizeof *rows);
    return TALLY_OK;
}

static size_t count_rows(const tally_unit_info *u, size_t width)
{
    return u->summary.n / sizeof(double) / tally_max(width, 1);
}

static tally_status merge_units(tally_sparse_sample *s, const tally_store_index *index,
                                size_t width)
{
    const tally_unit_info *end = index->unit + index->units;
    size_t next = 0;

    for (const tally_unit_info *u = index->unit; u < end; u++)
        s->rows += count_rows(u, width) - 1;
    s->columns = tally_allocate(s->rows * width, sizeof *s->columns);
    s->products = tally_allocate(width, sizeof *s->products);
    if (!s->columns || !s->products)
        return TALLY_FAIL(MEMORY, "no memory to scale %zu features", width);
    for (const tally_unit_info *u = index->unit; u < end; u++) {
        const double *rows = (const void *)u->summary.at;

        for (size_t i = 0; i < width; i++)
            s->products[i] += rows[i];
        for (size_t r = 1; r < count_rows(u, width); r++, next++)
            for (size_t i = 0; i < width; i++)
                s->columns[i * s->rows + next] = rows[r * width + i];
    }
    return TALLY_OK;
}

tally_status tally_sparse_sample_draw(tally_sparse_sample *s,
                                      const tally_sparse_split *train)
{
    tally_input input = train->input;

    *s = (tally_sparse_sample){0};
    input.store = NULL;
    TALLY_TRY(tally_input_prepare(
        &input, (tally_store_input){"sparse sample 2", sizeof(tally_real),
                                    .build = sample_unit, .context = &train}));
    const tally_status status =
        merge_units(s, tally_store_index_of(input.store), train->counts.indices + 1);

    tally_block_store_close(input.store);
    return status;
}

void tally_sparse_sample_close(tally_sparse_sample *s)
{
    free(s->columns);
    free(s->products);
}
