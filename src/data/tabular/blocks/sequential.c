/* sequential.c — prepares a table in one pass, as the runs of release 0.7 and earlier need for their hash.
 *
 * All splits are one unit of the store, and the hash is chained through their files.  A run without a
 * schema has only numbers and no missing values; its training rows are in memory until they are scaled.
 *
 *     summary = {layout_head, base, place} of each split, hash, unusable rows, note, schema */

#include "data/tabular/blocks/sequential.h"

#include "data/tabular/blocks/settle.h"
#include "data/tabular/blocks/statistics.h"
#include "data/tabular/csv/csv_summary.h"

#include <stdlib.h>
#include <string.h>
#include <xxhash.h>

typedef struct layout_head {
    uint64_t first, count, width, columns;
} layout_head;

typedef struct pass {
    const tally_dense_table *table;
    tally_unit_writer *writer; /* NULL: only the schema is wanted */
    tally_source source;       /* its hash and note */
    tally_schema schema;
    tally_frame frame[3];
    uint64_t first[3], rows;
    tally_unusable_rows unusable[3];
} pass;

static void close_pass(pass *p)
{
    for (size_t i = 0; i < 3; i++)
        tally_frame_close(&p->frame[i]);
    tally_schema_close(&p->schema);
}

static tally_status write_rows(pass *p, tally_frame *f, size_t block_rows)
{
    p->rows += f->count;
    if (p->writer) return tally_table_write_blocks(p->writer, f, block_rows);
    f->count = 0;
    return TALLY_OK;
}

/* Sorts the classes and scales the columns of a run without a schema. */
static tally_status complete_schema(const tally_csv_reader *r)
{
    const tally_csv_values *v = &r->values;
    const tally_frame *f = v->frame;
    tally_column *label = &v->schema->target;
    __attribute__((cleanup(tally_arena_free))) tally_arena memory = {0};
    int32_t *class =
        tally_arena_allocate(&memory, label->words.count + 1, sizeof *class);
    tally_row_statistics sums;

    TALLY_TRY(tally_row_statistics_open(&sums, f->width, false, &memory));
    for (size_t i = 0; i < label->words.count; i++)
        class[i] = (int32_t)i;
    TALLY_TRY(tally_labels_end(&label->words, class, label->words.count));
    TALLY_TRY(tally_settle_check_trainable(v));
    for (tally_real *row = f->cell; row < f->cell + f->count * f->width;
         row += f->width) {
        if (label->kind == TALLY_CATEGORY)
            row[f->width - 1] = (tally_real) class[(size_t)row[f->width - 1]];
        tally_row_statistics_add(&sums, row);
    }
    for (const tally_csv_slot *s = r->slot; s < r->slot + r->slots; s++) {
        const tally_moments m = tally_row_statistics_of(&sums, s->place, f->base);

        if (s->to->kind == TALLY_NUMBER)
            TALLY_TRY(tally_column_fit(
                s->to, &(tally_column_range){m.mean, m.min, m.max, m.squares, m.count},
                s->to == label ? TALLY_TABLE_STANDARD : v->options->scale));
    }
    return TALLY_OK;
}

static tally_status read_rows(pass *p, tally_csv_reader *r, tally_split split)
{
    const tally_csv_values *v = &r->values;
    tally_frame *f = &p->frame[split];

    r->is_held_out =
        p->schema.count && tally_dense_table_role(p->table, split) != TALLY_TRAIN;
    TALLY_TRY(tally_csv_reader_open(r, &p->schema, f));
    const size_t block_rows =
        tally_table_block_rows(tally_block_bytes(p->table->bytes), &p->schema);

    p->first[split] = p->rows;
    for (bool found = true; found;) {
        const size_t missing = v->missing;

        TALLY_TRY(tally_csv_reader_next(r, &found));
        if (v->learns) continue;
        if (v->missing > missing) tally_frame_drop_missing(f, &p->schema, f->count - 1);
        if (f->count == block_rows) TALLY_TRY(write_rows(p, f, block_rows));
    }
    TALLY_TRY(tally_settle_check_read(v));
    if (v->learns) TALLY_TRY(complete_schema(r));
    TALLY_TRY(write_rows(p, f, block_rows));
    f->count = p->rows - p->first[split];
    return tally_settle_check_kept(v);
}

static void describe(pass *p, const tally_csv_reader *r, tally_split split)
{
    const tally_csv *o = r->options;
    tally_source *s = &p->source;

    if (split != TALLY_TRAIN) {
        tally_csv_describe_split(s->note, sizeof s->note, &r->values,
                                 tally_split_words[split]);
        return;
    }
    if (!p->schema.exact) tally_csv_describe_table(s->note, sizeof s->note, &r->values);
    tally_matrix_describe_unused(&r->matrix,
                                 o->validation && strcmp(o->validation, o->train) == 0,
                                 s->note, sizeof s->note);
}

/* Also reads the test arrays of a training archive.  Closes r. */
static tally_status read_split(pass *p, tally_csv_reader *r, tally_split split)
{
    tally_row_reader *file = &r->values.file;
    const tally_status status = read_rows(p, r, split);
    const bool has_test_rows = !status && split == TALLY_TRAIN && r->matrix.has_other &&
                               !r->options->test &&
                               !p->table->files.of[TALLY_TEST].count;
    tally_csv_reader other = {r->options, NULL, true, TALLY_PART_OTHER};

    if (!status) describe(p, r, split);
    if (!status)
        tally_csv_warn_of_empty(
            &p->source, &r->values,
            tally_split_words[tally_dense_table_role(p->table, split)]);
    if (!status) tally_csv_warn_of_clocks(&p->source, &r->values);
    if (has_test_rows) {
        other.values.file.stream = file->stream;
        file->stream = (tally_stream){0};
    } else if (!status) {
        p->source.hash = tally_csv_reader_hash(r);
    }
    tally_csv_reader_close(r);
    return has_test_rows ? read_split(p, &other, TALLY_TEST) : status;
}

static tally_status read_splits(pass *p)
{
    const tally_dense_table *t = p->table;

    p->schema.exact = t->known && !*t->known;
    if (t->known && *t->known) TALLY_TRY(tally_schema_parse(&p->schema, t->known));
    for (tally_split i = TALLY_TRAIN; i <= TALLY_TEST; i++) {
        const tally_file_list *l = tally_dense_table_files(t, i);

        if (!l->count) continue;
        if (tally_dense_table_is_unlabeled(t, i, &p->schema)) {
            tally_dense_table_note_unlabeled(t, i, &p->source);
            continue;
        }
        tally_csv_reader r = {t->options, *l->path, true, tally_dense_table_part(t, i),
                              p->source.hash};

        r.has_parts = l->count > 1;
        r.columns = p->schema.count ? NULL : t->columns;
        r.shard = l->path + 1;
        r.shards = l->count - 1;
        r.values.file.request.partitions = l->partitions;
        r.values.file.unusable = &p->unusable[i];
        TALLY_TRY(tally_dense_table_advise(t, i, read_split(p, &r, i)));
    }
    return TALLY_OK;
}

static tally_status build(void *context, size_t unit, void **workspace,
                          tally_unit_writer *w)
{
    __attribute__((cleanup(close_pass))) pass p = {context, w};
    tally_strbuf *out = tally_unit_summary(w);

    (void)unit;
    (void)workspace;
    TALLY_TRY(read_splits(&p));
    for (size_t i = 0; i < 3; i++) {
        const tally_frame *f = &p.frame[i];
        const layout_head head = {p.first[i], f->count, f->width, f->place_count};

        tally_strbuf_add(out, &head, sizeof head);
        if (!f->count) continue;
        tally_strbuf_add(out, f->base, f->width * sizeof *f->base);
        tally_strbuf_add(out, f->place, f->place_count * sizeof *f->place);
    }
    TALLY_SCOPED char *schema = tally_schema_print(&p.schema);

    tally_strbuf_add(out, &p.source.hash, sizeof p.source.hash);
    tally_strbuf_add(out, p.unusable, sizeof p.unusable);
    tally_strbuf_add(out, p.source.note, sizeof p.source.note);
    tally_summary_add_text(out, schema ? schema : "");
    return TALLY_OK;
}

static tally_status take_split(tally_dense_table *t, tally_table_split *split,
                               tally_passage *summary)
{
    layout_head head;

    tally_summary_take(summary, &head, sizeof head);
    if (!head.count) return TALLY_OK;
    tally_frame *f = tally_arena_allocate(&t->memory, 1, sizeof *f);
    double *base = tally_arena_allocate(&t->memory, head.width, sizeof *base);
    size_t *place = tally_arena_allocate(&t->memory, head.columns, sizeof *place);

    TALLY_TRY(tally_arena_check(&t->memory, "the columns of a table"));
    tally_summary_take(summary, base, head.width * sizeof *base);
    tally_summary_take(summary, place, head.columns * sizeof *place);
    *f = (tally_frame){.width = head.width, .base = base, .place = place};
    *split = (tally_table_split){t->store, head.first, head.count, f};
    return TALLY_OK;
}

/* An exact schema has no JSON if a class is not UTF-8; each rank then infers it. */
static tally_status take_schema(tally_dense_table *t, const char *text)
{
    __attribute__((cleanup(close_pass))) pass p = {t};

    if (*text) return tally_schema_parse(&t->schema, text);
    TALLY_TRY(read_splits(&p));
    t->schema = p.schema;
    p.schema = (tally_schema){0};
    return TALLY_OK;
}

tally_status tally_table_open_sequential(tally_dense_table *t, tally_source *s)
{
    tally_unit unit = {*tally_dense_table_files(t, TALLY_TRAIN)->path,
                       .bytes = t->bytes, .stamp = tally_block_bytes(t->bytes)};
    tally_store_input input = {
        .kind = "whole table 2",
        .settings = t->known
                        ? XXH3_64bits_withSeed(t->known, strlen(t->known), t->settings)
                        : t->settings,
        .units = &unit,
        .count = 1,
        .bytes = t->bytes * tally_table_expansion(unit.path),
        .build = build,
        .context = t,
        .transient = t->has_pipe};

    /* The summary names files, so hosts with other paths do not share it. */
    for (tally_split i = TALLY_TRAIN; i <= TALLY_TEST; i++) {
        const tally_file_list *l = tally_dense_table_files(t, i);

        for (size_t k = 0; k < l->count; k++) {
            unit.stamp = XXH3_64bits_withSeed(&t->file[i][k].stamp, sizeof unit.stamp,
                                              unit.stamp);
            input.settings = XXH3_64bits_withSeed(l->path[k], strlen(l->path[k]),
                                                  input.settings + i);
        }
    }
    TALLY_TRY(tally_block_store_open(&t->store, &input));
    tally_passage summary = tally_store_index_of(t->store)->unit->summary;

    for (size_t i = 0; i < 3; i++)
        TALLY_TRY(take_split(t, &t->split[i], &summary));
    tally_summary_take(&summary, &s->hash, sizeof s->hash);
    tally_summary_take(&summary, t->unusable, sizeof t->unusable);
    tally_summary_take(&summary, s->note, sizeof s->note);
    TALLY_TRY(take_schema(t, tally_summary_take_text(&summary)));
    free(s->schema);
    s->schema = tally_schema_print(&t->schema);
    return TALLY_OK;
}
