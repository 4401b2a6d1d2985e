/* sample.c — copies rows of the training set from its blocks, for the tests of its columns.
 *
 * The rows are chosen by their number in the whole table, one from each of equal ranges, so the sample does
 * not depend on the files or the units.  A unit learns those numbers only after all are built.  The
 * sample of a table on disk is therefore a second store, which has only summaries: the rank that has built
 * a unit copies its rows, and the next start finds them in the cache.  Private hosts keep theirs. */

#include "base/scalar.h"
#include "data/blocks/replay.h"
#include "data/tabular/blocks/job.h"

#include <xxhash.h>

enum { CELLS = 1 << 21, ROWS_MIN = 256, ROWS_MAX = 1 << 17 };

typedef struct sampler {
    tally_block_store *store;
    const tally_unit_info *unit; /* of this host */
    uint64_t rows, size;         /* of its units, and of the sample */
} sampler;

static uint64_t choose_row(const sampler *s, uint64_t i)
{
    const uint64_t first = i * s->rows / s->size, end = (i + 1) * s->rows / s->size;

    return s->unit->first_row + first + XXH3_64bits(&i, sizeof i) % (end - first);
}

static tally_status copy_block(const sampler *s, size_t block, tally_strbuf *to)
{
    const tally_block_info *b = &tally_store_index_of(s->store)->block[block];
    const bool was_read = tally_store_has_read(s->store, block);
    tally_cursor c = {0};

    for (uint64_t i = (b->first_row - s->unit->first_row) * s->size / s->rows;
         i < s->size && choose_row(s, i) < b->first_row + b->rows; i++) {
        if (choose_row(s, i) < b->first_row) continue;
        TALLY_TRY(tally_store_seek(s->store, choose_row(s, i), &c));
        const size_t bytes = c.array->bytes / c.rows;

        tally_strbuf_add(to, (const char *)c.array->at + c.row * bytes, bytes);
    }
    if (c.rows) tally_store_done_with(s->store, block);
    if (!was_read) tally_store_forget(s->store, block);
    return tally_strbuf_status(to);
}

static tally_status copy_unit(const sampler *s, size_t unit, tally_strbuf *to)
{
    for (size_t i = 0; i < s->unit[unit].blocks; i++)
        TALLY_TRY(copy_block(s, s->unit[unit].first_block + i, to));
    return TALLY_OK;
}

static tally_status build(void *context, size_t unit, void *workspace,
                          tally_unit_writer *w)
{
    (void)workspace;
    return copy_unit(context, unit, tally_unit_summary(w));
}

tally_status tally_table_job_sample(tally_table_job *j, const tally_store_input *input)
{
    const tally_store_index *index = tally_store_index_of(j->store);
    sampler s = {j->store, index->unit + index->first_own};
    tally_store_input samples = {.kind = "table sample 1",
                                 .units = input->units,
                                 .count = input->count,
                                 .bytes = CELLS * sizeof(tally_real),
                                 .build = build,
                                 .context = &s,
                                 .only_summaries = true};
    tally_block_store *store = NULL;
    tally_status status = TALLY_OK;

    for (size_t i = 0; i < index->own_units; i++) {
        s.rows += s.unit[i].rows;
        samples.settings = XXH3_64bits_withSeed(&s.unit[i].rows, sizeof s.rows,
                                                samples.settings + input->settings);
    }
    s.size = tally_min(
        s.rows, tally_max(ROWS_MIN, tally_min(CELLS / j->plan->count, ROWS_MAX)));
    if (index->on_disk) TALLY_TRY(tally_block_store_open(&store, &samples));
    j->sample.n = j->sample_ends.n = 0;
    for (size_t i = 0; i < index->own_units && !status; i++) {
        const tally_store_index *of = store ? tally_store_index_of(store) : NULL;

        if (of)
            tally_strbuf_add(&j->sample, of->unit[of->first_own + i].summary.at,
                             of->unit[of->first_own + i].summary.n);
        else
            status = copy_unit(&s, i, &j->sample);
        tally_strbuf_add(&j->sample_ends, &j->sample.n, sizeof j->sample.n);
    }
    tally_block_store_close(store);
    TALLY_TRY(status);
    TALLY_TRY(tally_strbuf_status(&j->sample));
    return tally_strbuf_status(&j->sample_ends);
}
