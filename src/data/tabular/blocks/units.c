/* units.c — divides the files of a table into units.
 *
 *     plain text, JSON Lines    ranges of bytes, each with the lines that start in it
 *     Parquet, Arrow            consecutive row groups
 *     .npy                      ranges of rows
 *     anything else             the whole file
 *     many small files          consecutive ones of the same kind
 *
 * The hash and the sample order of stored runs depend on this division. */

#include "data/io/file_name.h"
#include "data/tabular/blocks/job.h"
#include "data/units/grouping.h"

#include <stdio.h>
#include <string.h>
#include <xxhash.h>

/* A unit's summary and the head of its file grow with the columns, and stay a small part of it. */
enum { UNIT_BYTES_PER_COLUMN = 2048, HEAD_BYTES_PER_COLUMN = 128, HEAD_BYTES = 16384 };

uint64_t tally_table_head_bytes(const tally_schema *schema)
{
    return HEAD_BYTES + HEAD_BYTES_PER_COLUMN * schema->count;
}

const tally_unit *tally_table_job_file(const tally_table_job *j,
                                       const tally_table_range *r)
{
    return &j->table->file[r->kind == TALLY_RANGE_TEST_ARRAYS ? TALLY_TRAIN : j->split]
                          [r->file];
}

char *const *tally_table_job_paths(const tally_table_job *j, const tally_table_range *r)
{
    return tally_dense_table_files(
               j->table, r->kind == TALLY_RANGE_TEST_ARRAYS ? TALLY_TRAIN : j->split)
               ->path +
           r->file;
}

static uint64_t hash_files(const tally_table_job *j, uint64_t seed)
{
    const tally_dense_table *t = j->table;
    const tally_split split =
        tally_dense_table_files(t, j->split)->count ? j->split : TALLY_TRAIN;
    uint64_t hash = XXH3_64bits_withSeed(&seed, sizeof seed, t->settings + j->split);

    for (size_t i = 0; i < tally_dense_table_files(t, split)->count; i++)
        hash = XXH3_64bits_withSeed(&t->file[split][i].stamp, sizeof hash, hash);
    return hash;
}

uint64_t tally_table_job_key(const tally_table_job *j, uint64_t seed)
{
    const tally_dense_table *t = j->table;
    const uint64_t bytes = t->bytes * tally_table_expansion(t->file[TALLY_TRAIN]->path);

    return bytes >= t->large_bytes ? hash_files(j, seed) : 0;
}

/* Cuts [0, r.end) into equal ranges. */
static void add_ranges(tally_strbuf *out, tally_table_range r, uint64_t count)
{
    const uint64_t total = r.end, step = (total + count - 1) / count;

    for (r.bytes /= count; r.first < total; r.first = r.end) {
        r.end = total - r.first > step ? r.first + step : total;
        tally_strbuf_add(out, &r, sizeof r);
    }
}

static tally_status divide_groups(tally_table_job *j, tally_table_range r,
                                  uint64_t count, tally_strbuf *out)
{
    const tally_row_request request =
        tally_csv_request(j->table->options, &j->table->schema);
    const tally_unit *file = tally_table_job_file(j, &r);
    tally_arrow_reader *a = &j->arrow;
    uint64_t total = 0, rows = 0;

    TALLY_TRY(tally_arrow_open(a, file->path, &request));
    TALLY_TRY(tally_arrow_list_groups(a));
    for (size_t g = 0; g < a->groups; g++)
        total += a->group[g].rows;
    while (total && r.end < a->groups) {
        rows += a->group[r.end++].rows;
        if (rows * count < total && r.end < a->groups) continue;
        r.bytes = (uint64_t)((double)file->bytes * (double)rows / (double)total);
        tally_strbuf_add(out, &r, sizeof r);
        r.first = r.end;
        rows = 0;
    }
    return TALLY_OK;
}

/* Sets the kind and the end of r, if the file can be read from the middle.  Its first bytes suffice for that,
 * while opening it as a stream would read a megabyte. */
static tally_status find_extent(const tally_table_job *j, tally_table_range *r)
{
    const char *path = tally_table_job_file(j, r)->path;
    char head[TALLY_FILE_HEAD] = "";
    FILE *file = fopen(path, "rbe");
    const size_t n = file ? fread(head, 1, sizeof head, file) : 0;
    const tally_file_kind kind = tally_file_type_of(head, n).kind;

    if (file) fclose(file);
    if (kind == TALLY_FILE_NUMPY && *head != 'P') {
        TALLY_SCOPED_STREAM s = {0};
        __attribute__((cleanup(tally_matrix_close))) tally_matrix a = {0};

        TALLY_TRY(tally_stream_open(&s, path, NULL));
        TALLY_TRY(tally_matrix_open(&a, &s, TALLY_PART_TRAIN));
        r->kind = TALLY_RANGE_ARRAY_ROWS;
        r->end = a.rows;
        return TALLY_OK;
    }
    const bool is_wide =
        memchr(head, 0, n) || (unsigned char)*head >= 0xfe; /* UTF-16 */
    const bool lacks_line_feeds = memchr(head, '\r', n) && !memchr(head, '\n', n);

    if (kind > TALLY_FILE_DOCUMENT || !j->divides_text || j->table->options->encoding ||
        is_wide || lacks_line_feeds)
        return TALLY_OK;
    if (tally_name_ends_in(path, ".jsonl .ndjson .json"))
        r->kind = *head == '{' ? TALLY_RANGE_JSON_LINES : TALLY_RANGE_FILE;
    else if (kind == TALLY_FILE_TEXT)
        r->kind = TALLY_RANGE_LINES;
    r->end = r->bytes;
    return TALLY_OK;
}

/* Adds a whole file to the last range, if that can take it. */
static bool join_last(tally_strbuf *ranges, const tally_table_range *r,
                      uint64_t unit_bytes)
{
    if (!ranges->n) return false;
    tally_table_range *last = (tally_table_range *)((char *)ranges->at + ranges->n) - 1;

    if (last->kind != r->kind || last->end ||
        last->file + last->more_files + 1 != r->file ||
        !tally_unit_takes_file(last->bytes, r->bytes, unit_bytes))
        return false;
    last->bytes += r->bytes;
    last->more_files++;
    return true;
}

static tally_status divide_file(tally_table_job *j, size_t i, tally_strbuf *out)
{
    const tally_unit *file = &j->table->file[j->split][i];
    const uint64_t min = HEAD_BYTES + UNIT_BYTES_PER_COLUMN * j->table->schema.count;
    const uint64_t unit_bytes = j->unit_bytes > min ? j->unit_bytes : min,
                   count = file->bytes / unit_bytes;
    tally_table_range r = {TALLY_RANGE_FILE, i, .bytes = file->bytes};

    if (tally_file_is_arrow(file->path)) r.kind = TALLY_RANGE_ROW_GROUPS;
    if (count > 1 && r.kind == TALLY_RANGE_ROW_GROUPS)
        return divide_groups(j, r, count, out);
    if (count > 1) TALLY_TRY(find_extent(j, &r));
    if (count > 1 && r.kind != TALLY_RANGE_FILE)
        add_ranges(out, r, count);
    else if (!j->groups_files || !join_last(out, &r, unit_bytes))
        tally_strbuf_add(out, &r, sizeof r);
    return TALLY_OK;
}

static tally_status add_test_arrays(const tally_dense_table *t, tally_strbuf *out)
{
    for (size_t i = 0; i < t->files.of[TALLY_TRAIN].count; i++) {
        const tally_unit *file = &t->file[TALLY_TRAIN][i];
        const tally_table_range r = {TALLY_RANGE_TEST_ARRAYS, i, .bytes = file->bytes};
        TALLY_SCOPED_STREAM s = {0};
        __attribute__((cleanup(tally_matrix_close))) tally_matrix a = {0};

        if (!tally_name_is_of(file->path, ".npz")) break;
        TALLY_TRY(tally_stream_open(&s, file->path, NULL));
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

    for (size_t i = 0; i < files && !is_unlabeled; i++)
        TALLY_TRY(divide_file(j, i, out));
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
    TALLY_TRY(tally_group_once("table units 2", TALLY_PER_HOST,
                               tally_table_job_key(j, seed), compute, j, &j->ranges));
    j->is_unlabeled = ((const char *)j->ranges.at)[--j->ranges.n];
    return TALLY_OK;
}
