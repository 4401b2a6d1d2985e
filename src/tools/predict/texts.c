/* texts.c — the rows of a table of texts, tokenized as in training, a batch at a time. */

#include "base/declaration.h"
#include "base/scalar.h"
#include "base/text.h"
#include "data/labeled/text_columns.h"
#include "data/labeled/text_encoder.h"
#include "data/source.h"
#include "tools/predict/input.h"

#include <string.h>

typedef struct texts {
    void *options; /* a tally_labeled_text */
    tally_text_schema schema;
    tally_text_encoder encoder;
    tally_row_reader rows;
    size_t at[3];
    tally_strbuf tokens; /* of the current batch */
    size_t end[PREDICT_BATCH], count;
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

/* The output repeats a row with the blanks that the reader has trimmed.  Cells that are not in the
 * file's window, such as those of partitions, have none. */
static void restore_blanks(tally_row_reader *r)
{
    if (r->has_objects || r->record.separator == ' ') return;
    for (tally_cell *c = r->record.cell; c < r->record.cell + r->record.count; c++) {
        if ((uintptr_t)c->at - (uintptr_t)r->stream.at > r->stream.used) continue;
        for (; c->at > r->stream.at && c->at[-1] == ' '; c->n++)
            c->at--;
        c->n += (uint32_t)strspn(c->at + c->n, " ");
    }
}

static tally_status finish(predict_input *r)
{
    const texts *p = r->inner;
    const tally_row_reader *rows = &p->rows;

    r->counts.skipped_lines =
        rows->counts.around + rows->counts.headers + rows->counts.empty;
    r->counts.truncated = p->encoder.truncated;
    r->counts.unquoted = rows->counts.unquoted;
    return TALLY_OK;
}

static tally_status next(predict_input *r, bool *found)
{
    texts *p = r->inner;

    TALLY_TRY(tally_row_reader_next(&p->rows, found));
    if (!*found) return finish(r);
    const tally_cell *cell = p->rows.record.cell;
    const tally_cell text[] = {cell[p->at[0]], cell[p->at[p->schema.texts - 1]]};

    TALLY_TRY(tally_text_encoder_run(&p->encoder, text, p->schema.texts, &p->tokens));
    p->end[p->count++] = p->tokens.n / sizeof(uint32_t);
    if (text->n == 0)
        tally_row_list_add(&r->counts.empty, p->rows.dialect.file, p->rows.record.line);
    restore_blanks(&p->rows);
    return TALLY_OK;
}

static tally_status open_part(predict_input *r, size_t part)
{
    texts *p = r->inner;

    if (*p->schema.name[0]) p->rows.extra_partitions = r->files.partitions;
    TALLY_TRY(tally_text_rows_open(&p->rows, r->files.path[part], p->options,
                                   &p->schema, false));
    p->rows.dialect.point = '.';
    return tally_text_columns_find(p->at, &p->rows.dialect, p->options, &p->schema,
                                   false);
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
    const char *file = o->test ? o->test : o->train ? o->train : "-";

    p->rows.request.encoding.name =
        o->test && o->test_encoding ? o->test_encoding : o->encoding;
    TALLY_TRY(tally_text_schema_parse(&p->schema, a->schema_text));
    const bool chooses = !*p->schema.name[0];

    if (o->length)
        p->schema.length = tally_max((size_t)o->length, TALLY_MIN_TEXT_LENGTH);
    TALLY_TRY(tally_text_encoder_open(
        &p->encoder, o->tokenizer ? o->tokenizer : a->model_folder, &p->schema));
    TALLY_TRY(predict_input_list_rows(r, a, file));
    TALLY_TRY(open_part(r, 0));
    if (chooses || !p->rows.dialect.name) {
        tally_text_append(r->omissions, sizeof r->omissions,
                          &(size_t){strlen(r->omissions)}, "; ");
        tally_text_columns_describe(p->at, &p->rows.dialect, p->schema.texts,
                                    r->omissions, sizeof r->omissions);
    }
    TALLY_TRY(
        tally_column_parse(&r->schema.target, json_object_get(a->schema, "label")));
    r->form = &p->rows.dialect;
    r->cells = &p->rows.record;
    r->row = &p->rows;
    r->text_columns = p->at;
    r->source = (tally_source){
        .ops = &batch_source,
        .features = p->schema.length,
        .classes = tally_schema_classes(&r->schema),
        .shape = {0, 0, p->schema.length},
        .train_count = PREDICT_BATCH,
        .inner = r
    };
    r->split = TALLY_TRAIN;
    return TALLY_OK;
}

static void close(predict_input *r)
{
    texts *p = r->inner;

    tally_row_reader_close(&p->rows);
    tally_text_encoder_close(&p->encoder);
    tally_text_schema_close(&p->schema);
    tally_strbuf_close(&p->tokens);
    if (p->options) tally_options_close(&tally_source_labeled_text.about, p->options);
}

const predict_reader predict_texts = {.size = sizeof(texts),
                                      .open = open,
                                      .open_part = open_part,
                                      .begin_batch = begin_batch,
                                      .next = next,
                                      .close = close};
