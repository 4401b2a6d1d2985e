/* text_split.c — tokenizes the labeled texts of one split into the block store. */

#include "data/labeled/text_split.h"

#include "data/blocks/group.h"
#include "data/labeled/text_labels.h"
#include "data/labeled/text_summary.h"
#include "data/text/characters.h"
#include "data/units/ragged.h"

#include <stdio.h>
#include <stdlib.h>

typedef struct workspace {
    tally_text_encoder encoder;
    tally_row_reader file;
} workspace;

typedef struct reading {
    const tally_text_split *split;
    workspace *w;
    summary *summary;
    tally_text_schema schema;
    tally_text_labels labels;
    tally_ragged_writer rows;
    tally_strbuf classes; /* class_count */
} reading;

static void close_workspace(void *context)
{
    workspace *w = context;

    tally_text_encoder_close(&w->encoder);
    tally_row_reader_close(&w->file);
}

static void close_reading(reading *r)
{
    if (numbers_classes(&r->schema)) tally_labels_close(&r->schema.target.words);
    tally_text_labels_close(&r->labels);
    tally_ragged_close(&r->rows);
    tally_strbuf_close(&r->classes);
    r->w->file.unusable = NULL;
}

/* ---- columns ---- */

/* A run that continues another may name other columns, which its predictions then need. */
static void choose_columns(column_choice *c, tally_text_schema *s, const size_t at[3],
                           const tally_dialect *d, const tally_labeled_text *o)
{
    if (o->text || o->label || o->target) tally_text_columns_record(s, at, s->texts, d);
    *c = (column_choice){.texts = s->texts,
                         .columns = s->columns,
                         .separator = (unsigned char)s->separator};
    for (size_t i = 0; i < 3; i++) {
        snprintf(c->name[i], sizeof c->name[i], "%s", s->name[i]);
        c->at[i] = s->at[i];
    }
    tally_text_columns_describe(at, d, s->texts, c->note, sizeof c->note);
}

static tally_status probe_columns(void *context, tally_strbuf *out)
{
    const tally_text_split *p = context;
    tally_unusable_rows unusable = {0};
    TALLY_SCOPED_ROW_READER file = {.request.encoding = p->encoding,
                                    .request.partitions = p->input.files->partitions,
                                    .unusable = &unusable};
    tally_text_schema schema = p->schema;
    column_choice choice;
    size_t at[3];

    TALLY_TRY(
        tally_text_rows_open(&file, *p->input.files->path, p->options, &schema, true));
    TALLY_TRY(tally_text_columns_find(at, &file.dialect, p->options, &schema, true));
    choose_columns(&choice, &schema, at, &file.dialect, p->options);
    tally_strbuf_add(out, &choice, sizeof choice);
    return TALLY_OK;
}

/* ---- a unit ---- */

static tally_status count_class(reading *r, int32_t id)
{
    if ((size_t)id == r->summary->classes) {
        tally_strbuf_add(&r->classes, &(class_count){.line = r->w->file.record.line},
                         sizeof(class_count));
        TALLY_TRY(tally_strbuf_status(&r->classes));
        r->summary->classes++;
    }
    ((class_count *)r->classes.at)[id].rows++;
    return TALLY_OK;
}

static tally_status read_row(reading *r, const size_t at[3])
{
    const tally_row_reader *file = &r->w->file;
    const tally_cell *cell = file->record.cell, *word = &cell[at[TALLY_LABEL_COLUMN]];
    const tally_cell text[] = {cell[at[0]], cell[at[r->schema.texts - 1]]};
    tally_text_counts *c = &r->summary->counts;
    int32_t label = -1;

    c->unusable.usable++;
    if (tally_trim_start((tally_passage){text->at, text->n}).n)
        TALLY_TRY(
            tally_text_labels_read(&r->labels, file, at[TALLY_LABEL_COLUMN], &label));
    if (label < 0) {
        tally_row_list_add(&c->incomplete, file->dialect.file, file->record.line);
        return TALLY_OK;
    }
    const double *targets = r->labels.targets.at,
                 value = targets ? targets[c->rows] : label;

    if (numbers_classes(&r->schema)) TALLY_TRY(count_class(r, label));
    TALLY_TRY(tally_text_encoder_run(&r->w->encoder, text, r->schema.texts,
                                     &r->rows.array[TALLY_RAGGED_IDS]));
    tally_strbuf_add(&r->rows.array[TALLY_RAGGED_LABELS], &value, sizeof value);
    TALLY_TRY(tally_ragged_end_row(&r->rows, XXH3_64bits(word->at, word->n)));
    c->squared_tokens += (r->rows.ids - c->tokens) * (r->rows.ids - c->tokens);
    c->tokens = r->rows.ids;
    c->rows++;
    return TALLY_OK;
}

static tally_status read_file(reading *r, size_t number, const tally_file_range *range)
{
    const tally_text_split *p = r->split;
    tally_row_reader *file = &r->w->file;
    const tally_dialect *d = &file->dialect;
    size_t at[3];
    bool found;

    TALLY_TRY(tally_text_range_open(file, p->input.files->path[number], range,
                                    p->options, &r->schema, true, &found));
    if (!found) return TALLY_OK;
    TALLY_TRY(tally_text_columns_find(at, d, p->options, &r->schema, true));
    if (p->is_training && !p->input.is_large && number == 0)
        choose_columns(&r->summary->choice, &r->schema, at, d, p->options);
    const char *column = d->name ? d->name[at[TALLY_LABEL_COLUMN]] : "";
    json_t *names = json_object_get(file->class_names, column);

    tally_text_labels_begin(
        &r->labels,
        names ? names : json_object_get(json_object_get(p->card, "classes"), column));
    while (found) {
        TALLY_TRY(tally_row_reader_next(file, &found));
        if (found) TALLY_TRY(read_row(r, at));
    }
    return TALLY_OK;
}

static void write_summary(reading *r, tally_strbuf *to)
{
    const tally_labels *words = &r->schema.target.words;
    tally_text_counts *c = &r->summary->counts;
    TALLY_SCOPED char *names = json_dumps(r->labels.names, JSON_COMPACT);

    c->truncated = r->w->encoder.truncated;
    c->ignores_names = r->labels.ignores_names;
    c->skipped = r->w->file.counts;
    c->unusable.is_continued = false;
    c->target = tally_mean_variance_of(r->labels.targets.at,
                                       r->labels.targets.n / sizeof(double));
    r->summary->hash = r->rows.hash;
    for (size_t i = 0; i < r->summary->classes; i++)
        tally_labels_name(words, i,
                          ((class_count *)r->classes.at)[words->at[i].id].name);
    tally_strbuf_add(to, r->summary, sizeof *r->summary);
    tally_strbuf_add(to, tally_strbuf_text(&r->classes).at, r->classes.n);
    tally_strbuf_add_text(to, names ? names : "");
}

static tally_status build(void *context, size_t unit, void *kept, tally_unit_writer *to)
{
    const tally_text_split *p = context;
    const tally_file_range *range = tally_input_range(&p->input, unit);
    workspace *w = kept;
    summary s = {.counts.unusable.is_continued = unit > 0};

    __attribute__((cleanup(close_reading)))
    reading r = {p, w, &s, p->schema, .labels.schema = &r.schema};

    r.rows = (tally_ragged_writer){to, p->input.block_bytes};
    w->encoder.encoder.tokens = p->tokens;
    w->encoder.length = p->schema.length;
    w->encoder.truncated = 0;
    w->file.counts = (tally_row_counts){0};
    w->file.unusable = &s.counts.unusable;
    w->file.request.encoding = p->encoding;
    w->file.request.partitions = p->input.files->partitions;
    for (size_t i = 0; i < range->files.count; i++)
        TALLY_TRY(tally_lines_correct_error(
            &p->input, unit, read_file(&r, range->files.first + i, range)));
    s.lines = tally_lines_of(&w->file, range);
    write_summary(&r, tally_unit_summary(to));
    return tally_ragged_flush(&r.rows);
}

/* ---- a split ---- */

static uint64_t hash_settings(const tally_text_split *p)
{
    const tally_labeled_text *o = p->options;
    const tally_text_schema *s = &p->schema;
    json_auto_t *target = s->target.words.closed && s->target.kind == TALLY_CATEGORY
                              ? tally_column_to_json(&s->target)
                              : NULL;
    TALLY_SCOPED char *classes = json_dumps(target, JSON_COMPACT);
    TALLY_SCOPED char *card =
        json_dumps(json_object_get(p->card, "classes"), JSON_COMPACT);
    const char *const texts[] = {classes,
                                 card,
                                 o->text,
                                 o->label,
                                 o->target,
                                 p->encoding.name,
                                 o->words,
                                 o->missing,
                                 s->name[0],
                                 s->name[1],
                                 s->name[2],
                                 s->tokenizer,
                                 p->input.files->partitions};
    const uint64_t numbers[] = {s->texts,
                                s->at[0],
                                s->texts > 1 ? s->at[1] : 0,
                                s->at[2],
                                s->columns,
                                (unsigned char)s->separator,
                                s->target.kind,
                                s->has_basic_tokenizer,
                                s->has_aliases,
                                s->length,
                                p->is_training,
                                o->classes_most,
                                (uint64_t)o->header,
                                (uint64_t)o->separator,
                                (uint64_t)o->quotes,
                                o->default_missing};

    return tally_hash_texts(XXH3_64bits(numbers, sizeof numbers), texts,
                            sizeof texts / sizeof *texts);
}

static tally_status prepare(tally_text_split *p, tally_source *s,
                            tally_text_schema *schema, bool learns)
{
    p->counts = (tally_text_counts){0};
    p->hash = 0;
    TALLY_TRY(tally_input_prepare(
        &p->input, (tally_store_input){"labeled texts 2", hash_settings(p),
                                       .bytes = 2 * p->input.bytes, .build = build,
                                       .workspace_bytes = sizeof(workspace),
                                       .close_workspace = close_workspace, .context = p,
                                       .file = tally_input_file}));
    return tally_text_split_merge(p, s, schema, learns);
}

tally_status tally_text_split_prepare(tally_text_split *p, tally_source *s,
                                      tally_text_schema *schema, bool learns)
{
    TALLY_SCOPED_STRBUF choice = {0};

    p->schema = *schema;
    if (p->is_training && p->input.is_large) {
        TALLY_TRY(tally_group_once("text columns 1", TALLY_PER_JOB,
                                   tally_input_key(&p->input, hash_settings(p)),
                                   probe_columns, p, &choice));
        TALLY_TRY(tally_text_adopt_columns(s, schema, choice.at));
        p->schema = *schema;
    }
    TALLY_TRY(tally_input_divide(&p->input, &(tally_row_request){TALLY_ROWS_TEXTS},
                                 p->encoding));
    /* A resumed run reads its labels as it first did, and so finds its blocks in the cache. */
    if (choice.n && !learns && schema->target.kind == TALLY_CATEGORY &&
        !schema->has_aliases && tally_recorded_unit_bytes(s->schema, &p->input)) {
        p->schema.target.words = tally_text_classes_empty(p->options);
        const tally_status status = prepare(p, s, schema, false);

        if (!tally_group_may_retry(status)) return status;
        p->schema = *schema;
    }
    return prepare(p, s, schema, learns);
}

tally_status tally_text_split_read(const tally_text_split *p,
                                   const tally_column *target, uint64_t row,
                                   tally_labeled_row *text)
{
    const int32_t *class_of = p->class_of.at;
    tally_cursor c = {0};

    TALLY_TRY(tally_store_seek(p->input.store, row, &c));
    const tally_span span = tally_ragged_row(&c);
    const double value = ((const double *)c.array[TALLY_RAGGED_LABELS].at)[c.row];

    text->token = (const uint32_t *)c.array[TALLY_RAGGED_IDS].at + span.first;
    text->count = span.count;
    text->label =
        target->kind == TALLY_NUMBER ? tally_target_label(target, value)
        : p->class_of.n
            ? class_of[((const size_t *)p->first_class.at)[c.unit] + (size_t)value]
            : (int32_t)value;
    return TALLY_OK;
}

void tally_text_split_close(tally_text_split *p)
{
    tally_input_close(&p->input);
    tally_strbuf_close(&p->class_of);
    tally_strbuf_close(&p->first_class);
}
