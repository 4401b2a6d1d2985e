/* sparse_split.c — parses the LIBSVM files of one split into the block store. */

#include "data/tabular/sparse_split.h"

#include "base/scalar.h"
#include "data/blocks/hosts.h"
#include "data/tabular/libsvm_parse.h"
#include "data/text/hash_map.h"
#include "data/units/lines.h"
#include "data/units/ragged.h"

#include <stdio.h>
#include <string.h>

static const char piped[] = "standard input";

typedef struct first_row {
    double label;
    uint64_t file, line;
} first_row;

/* It lists the distinct labels up to the first that cannot be a class. */
typedef struct summary {
    tally_sparse_counts counts;
    tally_unit_lines lines;
    first_row of[];
} summary;

typedef struct reading {
    tally_libsvm_parser parser;
    tally_ragged_writer rows;
    tally_sparse_counts counts;
    tally_hash_map labels;
    tally_strbuf first_rows;
    size_t max_classes, file; /* the file counts from the unit's first */
} reading;

static void close_reading(reading *r)
{
    tally_ragged_close(&r->rows);
    tally_hash_map_close(&r->labels);
    tally_strbuf_close(&r->first_rows);
}

static tally_status end_row(void *context, double label)
{
    reading *r = context;
    tally_sparse_counts *c = &r->counts;
    const size_t known = r->labels.count;
    uint64_t bits;
    size_t number;

    label += 0.0; /* -0 is 0 */
    memcpy(&bits, &label, sizeof bits);
    if (known <= r->max_classes && !c->fractions)
        TALLY_TRY(tally_hash_map_insert(&r->labels, __builtin_bswap64(bits), &number));
    if (r->labels.count > known)
        tally_strbuf_add(&r->first_rows, &(first_row){label, r->file, r->parser.line},
                         sizeof(first_row));
    c->rows++;
    c->fractions += floor(label) < label;
    tally_mean_variance_merge(&c->target, (tally_mean_variance){1, label, 0});
    tally_strbuf_add(&r->rows.array[TALLY_RAGGED_LABELS], &label, sizeof label);
    return tally_ragged_end_row(&r->rows, bits);
}

static tally_status parse_range(const tally_sparse_split *p,
                                const tally_file_range *range, size_t file,
                                tally_libsvm_parser *parser)
{
    const char *path = p->input.files->path[range->files.first + file];
    TALLY_SCOPED_STREAM s = {0};
    size_t done = 0;

    parser->line = 0;
    parser->name = p->text.at ? piped : path;
    if (p->text.at) return tally_libsvm_parse(parser, p->text, true, &done);
    TALLY_TRY(
        range->kind == TALLY_BYTE_RANGE
            ? tally_stream_open_range(&s, path, range->first, range->end, p->encoding)
            : tally_stream_open(&s, path, p->encoding));
    TALLY_TRY(tally_stream_expect_table(&s));
    for (;;) {
        TALLY_TRY(
            tally_libsvm_parse(parser, (tally_passage){s.at, s.used}, s.ended, &done));
        if (s.ended) return TALLY_OK;
        TALLY_TRY(tally_stream_move(&s, done));
    }
}

static tally_status build(void *context, size_t unit, void *workspace,
                          tally_unit_writer *to)
{
    const tally_sparse_split *p = context;
    const tally_file_range *range = tally_input_range(&p->input, unit);
    __attribute__((cleanup(close_reading))) reading r = {.max_classes = p->max_classes};

    (void)workspace;
    r.rows = (tally_ragged_writer){to, p->input.block_bytes};
    r.parser = (tally_libsvm_parser){NULL,
                                     p->max_classes > 0,
                                     &r.rows.array[TALLY_RAGGED_IDS],
                                     &r.rows.array[TALLY_RAGGED_VALUES],
                                     end_row,
                                     &r};
    for (; r.file < range->files.count; r.file++)
        TALLY_TRY(tally_lines_correct_error(&p->input, unit,
                                            parse_range(p, range, r.file, &r.parser)));
    TALLY_TRY(tally_strbuf_status(&r.first_rows));
    r.counts.entries = r.rows.ids;
    r.counts.hash = r.rows.hash;
    r.counts.indices = r.parser.indices;
    r.counts.zeros = r.parser.zeros;
    const summary s = {r.counts, .lines.count = r.parser.line,
                       .lines.first_byte = range->first};

    tally_strbuf_add(tally_unit_summary(to), &s, sizeof s);
    tally_strbuf_add(tally_unit_summary(to), tally_strbuf_text(&r.first_rows).at,
                     r.first_rows.n);
    return tally_ragged_flush(&r.rows);
}

static void merge_counts(tally_sparse_counts *c, const tally_sparse_counts *more)
{
    c->rows += more->rows;
    c->entries += more->entries;
    c->hash = tally_row_hash_join(c->hash, more->hash, more->rows);
    c->indices = tally_max(c->indices, more->indices);
    c->zeros += more->zeros;
    c->fractions += more->fractions;
    tally_mean_variance_merge(&c->target, more->target);
}

tally_status tally_sparse_split_prepare(tally_sparse_split *p)
{
    tally_sparse_counts *c = &p->counts, own = {0};
    TALLY_SCOPED_GATHERED hosts = {0};

    TALLY_TRY(tally_input_divide(&p->input, NULL, p->encoding));
    TALLY_TRY(tally_input_prepare(
        &p->input,
        (tally_store_input){"sparse rows 3",
                            tally_hash_texts(p->max_classes << 8 | sizeof(tally_real),
                                             &p->encoding.name, 1),
                            .build = build, .context = p, .file = tally_input_file}));
    const tally_store_index *index = tally_store_index_of(p->input.store);

    for (size_t i = 0; i < index->own_units; i++)
        merge_counts(&own, (const void *)index->unit[index->first_own + i].summary.at);
    c->target = own.target;
    own.target = (tally_mean_variance){0};
    TALLY_TRY(tally_hosts_gather("sparse rows", TALLY_OK,
                                 &(tally_strbuf){&own, sizeof own}, &hosts));
    for (size_t h = 0; h < hosts.count; h++)
        merge_counts(c, (const void *)hosts.of[h].at);
    if (c->rows || !p->input.files->count) return TALLY_OK;
    return TALLY_FAIL(FORMAT, "%s holds no rows",
                      p->text.at ? piped : *p->input.files->path);
}

static tally_status take_own_classes(const tally_sparse_split *p, tally_labels *classes)
{
    const tally_store_index *index = tally_store_index_of(p->input.store);
    uint64_t lines = 0;

    for (size_t i = 0; i < index->own_units; i++) {
        const tally_unit_info *u = &index->unit[index->first_own + i];
        const summary *s = (const void *)u->summary.at;
        const uint64_t before = tally_lines_before(&lines, s->lines);
        char *const *path =
            p->input.files->path + tally_input_range(&p->input, i)->files.first;

        for (size_t k = 0; k < (u->summary.n - sizeof *s) / sizeof *s->of; k++) {
            const char *name = p->text.at ? piped : path[s->of[k].file];
            char text[32];

            snprintf(text, sizeof text, "%.17g", s->of[k].label);
            TALLY_TRY(tally_labels_take(
                classes, (tally_place){name, "column", before + s->of[k].line, 1}, text,
                &(int32_t){0}));
        }
    }
    return TALLY_OK;
}

tally_status tally_sparse_split_classes(const tally_sparse_split *p,
                                        tally_labels *classes)
{
    const tally_status status = take_own_classes(p, classes);
    TALLY_SCOPED_STRBUF own = {0};
    TALLY_SCOPED_STRBUF rows = {0};
    TALLY_SCOPED_GATHERED hosts = {0};

    if (classes->closed) return status;
    tally_labels_pack(classes, NULL, &own);
    TALLY_TRY(tally_hosts_gather("sparse classes", status, &own, &hosts));
    for (size_t h = 0; h < hosts.count; h++)
        TALLY_TRY(tally_labels_unpack(classes, &rows, &hosts.of[h]));
    return TALLY_OK;
}

tally_status tally_sparse_split_hash_text(const tally_sparse_split *p, uint64_t *hash)
{
    if (p->text.at) *hash = XXH3_64bits_withSeed(p->text.at, p->text.n, *hash);
    for (size_t i = 0; !p->text.at && i < p->input.files->count; i++) {
        TALLY_SCOPED_STREAM s = {0};

        TALLY_TRY(tally_stream_open(&s, p->input.files->path[i], p->encoding));
        tally_stream_seed(&s, *hash);
        while (!s.ended)
            TALLY_TRY(tally_stream_move(&s, s.used));
        *hash = tally_stream_hash(&s);
    }
    return TALLY_OK;
}
