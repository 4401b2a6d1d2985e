/* job.c — the files and the ranges of one split of a table. */

#include "data/tabular/blocks/job.h"

#include "base/scalar.h"
#include "data/blocks/group.h"
#include "data/io/file_name.h"

#include <string.h>
#include <xxhash.h>

/* A unit's summary and the head of its file grow with the columns, and stay a small part of it. */
enum { UNIT_BYTES_PER_COLUMN = 2048, HEAD_BYTES_PER_COLUMN = 128, HEAD_BYTES = 16384 };

uint64_t tally_table_head_bytes(const tally_schema *schema)
{
    return HEAD_BYTES + HEAD_BYTES_PER_COLUMN * schema->count;
}

const tally_unit *tally_table_job_file(const tally_table_job *j,
                                       const tally_file_range *r)
{
    const tally_split split = r->kind == TALLY_TEST_ARRAYS ? TALLY_TRAIN : j->split;

    return &j->table->input[split].file[r->files.first];
}

uint64_t tally_table_job_key(const tally_table_job *j, uint64_t seed)
{
    const tally_dense_table *t = j->table;
    const tally_split split =
        tally_dense_table_files(t, j->split)->count ? j->split : TALLY_TRAIN;
    const uint64_t fields[] = {seed, t->input[split].stamp};

    if (!tally_dense_table_is_large(t)) return 0;
    return XXH3_64bits_withSeed(fields, sizeof fields, t->settings + j->split);
}

static tally_status add_test_arrays(const tally_dense_table *t, tally_strbuf *out)
{
    for (size_t i = 0; i < t->files.of[TALLY_TRAIN].count; i++) {
        const tally_unit *file = &t->input[TALLY_TRAIN].file[i];
        const tally_file_range r = {
            TALLY_TEST_ARRAYS, {i, 1},
             .bytes = file->bytes
        };
        TALLY_SCOPED_STREAM s = {0};
        __attribute__((cleanup(tally_matrix_close))) tally_matrix a = {0};

        if (!tally_name_is_of(file->path, ".npz") &&
            (!t->is_one_unit || tally_file_is_arrow(file->path)))
            break;
        TALLY_TRY(
            tally_stream_open(&s, file->path, (tally_encoding){t->options->encoding}));
        if (!s.binary || *s.at != 'P') break;
        TALLY_TRY(tally_matrix_open(&a, &s, TALLY_PART_TRAIN));
        if (a.has_other) tally_strbuf_add(out, &r, sizeof r);
    }
    return TALLY_OK;
}

/* out <- the ranges, and then whether the split is unlabeled. */
static tally_status compute(void *context, tally_strbuf *out)
{
    tally_table_job *j = context;
    const tally_dense_table *t = j->table;
    const size_t files = tally_dense_table_files(t, j->split)->count;
    const bool is_unlabeled = tally_dense_table_is_unlabeled(t, j->split, &t->schema);
    const tally_row_request request = tally_csv_request(t->options, &t->schema);
    const uint64_t min_bytes = HEAD_BYTES + UNIT_BYTES_PER_COLUMN * t->schema.count;
    TALLY_SCOPED_ARROW_READER arrow = {0};
    tally_division d = {t->input[j->split].file,
                        files,
                        tally_max(j->unit_bytes, min_bytes),
                        j->groups_files,
                        &request,
                        &arrow,
                        .is_table = true,
                        .keeps_text_whole = !j->divides_text,
                        .encoding = TALLY_SPLIT_ENCODING(t->options, j->split)};

    if (!is_unlabeled) TALLY_TRY(tally_ranges_divide(&d, out));
    if (j->split == TALLY_TEST && !files && !t->options->test)
        TALLY_TRY(add_test_arrays(t, out));
    tally_strbuf_add(out, &is_unlabeled, 1);
    return tally_strbuf_status(out);
}

tally_status tally_table_job_divide(tally_table_job *j)
{
    const uint64_t seed = XXH3_64bits_withSeed(
        j->schema, strlen(j->schema),
        4 * j->unit_bytes + 2 * (uint64_t)j->groups_files + j->divides_text);

    j->ranges.n = 0;
    TALLY_TRY(tally_group_once("table units 3", TALLY_PER_HOST,
                               tally_table_job_key(j, seed), compute, j, &j->ranges));
    j->is_unlabeled = ((const char *)j->ranges.at)[--j->ranges.n];
    return TALLY_OK;
}
