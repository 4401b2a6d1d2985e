/* texts.c — the rows of a table of texts, tokenized as in training, a batch at a time. */

#include "base/allocation.h"
#include "base/declaration.h"
#include "base/option.h"
#include "base/scalar.h"
#include "base/text.h"
#include "data/labeled/text_columns.h"
#include "data/labeled/text_encoder.h"
#include "data/source.h"
#include "tools/predict/input.h"

#include <stdlib.h>
#include <string.h>

typedef struct texts {
    void *options; /* a tally_labeled_text */
    tally_text_schema schema;
    tally_text_encoder encoder;
    tally_text_table table;
    size_t at[3];
    tally_strbuf tokens; /* of the current batch */
    size_t end[PREDICT_BATCH], count;
    /* The current row, as the writer takes it. */
    tally_dialect form;
    tally_records cells;
    tally_strbuf bytes;
} texts;

static tally_status fetch(const tally_source *s, tally_split split,
                          const uint64_t *rows, size_t n, tally_real *x, int32_t *label)
{
    const texts *p = ((const predict_input *)s->inner)->inner;

    (void)split;
    for (size_t i = 0; i < n; i++) {
        const size_t first = rows[i] ? p->end[rows[i] - 1] : 0;

        tally_text_pad((const uint32_t *)p->tokens.at + first, p->end[rows[i]] - first,
                       s->features, x + i * s->features);
        label[i] = 0; /* unused */
    }
    return TALLY_OK;
}

static const tally_source_ops batch_source = {
    .about = {.name = "texts", .brief = "texts of a file", .paper = ""},
    .fetch = fetch,
};

static void begin_batch(predict_input *r)
{
    texts *p = r->inner;

    p->tokens.n = p->count = 0;
}

/* A parser of numbers reads past the end of a cell. */
static tally_status show_row(texts *p)
{
    static const char zeros[TALLY_STREAM_ZEROS];

    p->bytes.n = 0;
    for (size_t k = 0; k < p->table.columns; k++) {
        const tally_passage cell = tally_text_cell(p->table.row, k);

        tally_strbuf_add(&p->bytes, cell.at, cell.n);
        tally_strbuf_add(&p->bytes, zeros, sizeof zeros);
        p->cells.cell[k].n = (uint32_t)cell.n;
    }
    TALLY_TRY(tally_strbuf_status(&p->bytes));
    for (size_t k = 0, at = 0; k < p->table.columns;
         at += p->cells.cell[k++].n + sizeof zeros)
        p->cells.cell[k].at = (const char *)p->bytes.at + at;
    return TALLY_OK;
}

static tally_status next(predict_input *r, bool *found)
{
    texts *p = r->inner;
    size_t used = strlen(r->omissions);

    TALLY_TRY(tally_text_table_next(&p->table));
    *found = p->table.row != NULL;
    if (!*found && p->encoder.truncated)
        tally_text_append(r->omissions, sizeof r->omissions, &used,
                          "; %zu truncated to %zu tokens", p->encoder.truncated,
                          p->schema.length);
    if (!*found) return TALLY_OK;
    TALLY_TRY(tally_text_encoder_run(&p->encoder, &p->table, p->at, p->schema.texts,
                                     &p->tokens));
    p->end[p->count++] = p->tokens.n / sizeof(uint32_t);
    return show_row(p);
}

static tally_status open_form(texts *p)
{
    const tally_text_table *t = &p->table;
    tally_dialect *f = &p->form;

    *f = (tally_dialect){.separator = (char)(t->separator ? t->separator : ','),
                         .point = '.',
                         .columns = t->columns};
    p->cells = (tally_records){
        .count = t->columns,
        .cell = tally_arena_allocate(&f->memory, t->columns, sizeof(tally_cell))};
    if (t->names)
        f->name = tally_arena_allocate(&f->memory, t->columns, sizeof *f->name);
    for (size_t k = 0; f->name && k < t->columns; k++)
        f->name[k] =
            tally_arena_adopt(&f->memory, strdup(tally_text_cell(t->names, k).at));
    return tally_arena_check(&f->memory, "%zu columns", t->columns);
}

static tally_status open(predict_input *r, const predict_request *a)
{
    const tally_about *about = &tally_source_labeled_text.about;
    texts *p = r->inner;

    if (a->data && tally_spec_member(&tally_source_family, a->data) != about)
        return TALLY_FAIL(
            OPTION,
            "the model classifies texts; give a file of them, not --data %.100s",
            a->data);
    TALLY_TRY(tally_family_open(&tally_source_family, a->data ? a->data : about->name,
                                &about, &p->options));
    TALLY_TRY(predict_read_options(a, about, p->options));
    const tally_labeled_text *o = p->options;
    const char *file = a->count   ? a->files[0]
                       : o->test  ? o->test
                       : o->train ? o->train
                                  : "-";

    TALLY_TRY(tally_text_schema_parse(&p->schema, a->schema_text));
    const bool chooses = p->schema.texts == 0;

    if (o->length)
        p->schema.length = tally_max((size_t)o->length, TALLY_MIN_TEXT_LENGTH);
    TALLY_TRY(tally_text_encoder_open(
        &p->encoder, o->tokenizer ? o->tokenizer : a->model_folder, &p->schema));
    TALLY_TRY(tally_text_table_open(&p->table, file, o, &p->schema, false));
    TALLY_TRY(tally_text_columns_find(p->at, &p->table, o, &p->schema, false));
    if (chooses) {
        strcpy(r->omissions, "; ");
        tally_text_columns_describe(p->at, &p->table, p->schema.texts, r->omissions,
                                    sizeof r->omissions / 2);
    }
    TALLY_TRY(
        tally_column_parse(&r->schema.target, json_object_get(a->schema, "label")));
    r->form = &p->form;
    r->cells = &p->cells;
    r->source = (tally_source){
        .ops = &batch_source,
        .features = p->schema.length,
        .classes = tally_schema_classes(&r->schema),
        .shape = {0, 0, p->schema.length},
        .train_count = PREDICT_BATCH,
        .inner = r
    };
    r->split = TALLY_TRAIN;
    return open_form(p);
}

static void close(predict_input *r)
{
    texts *p = r->inner;

    tally_text_table_close(&p->table);
    tally_text_encoder_close(&p->encoder);
    tally_text_schema_close(&p->schema);
    tally_strbuf_close(&p->tokens);
    tally_strbuf_close(&p->bytes);
    tally_dialect_close(&p->form);
    if (p->options) tally_options_close(&tally_source_labeled_text.about, p->options);
}

const predict_reader predict_texts = {.size = sizeof(texts),
                                      .open = open,
                                      .begin_batch = begin_batch,
                                      .next = next,
                                      .close = close};
