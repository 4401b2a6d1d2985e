/* table.c — the rows of a table, read by the schema of training, a batch at a time, so
 * that memory does not depend on the size of the file. */

#include "base/aliases.h"
#include "base/declaration.h"
#include "data/files/record.h"
#include "data/tabular/blocks/column_union.h"
#include "data/tabular/csv/csv_parse.h"
#include "data/units/input.h"
#include "tools/predict/input.h"

typedef struct table {
    tally_sparse_source sparse; /* first */
    const tally_about *about;
    void *options;     /* a tally_csv: how the training file was written */
    tally_frame frame; /* the current batch */
    tally_csv_reader reader;
    /* columns: the names in all parts; NULL: the first has all of the model's. */
    json_t *columns;
} table;

static tally_status fetch(const tally_source *s, tally_split split,
                          const uint64_t *rows, size_t n, tally_real *x, int32_t *label)
{
    const table *t = s->inner;

    (void)split;
    for (size_t i = 0; i < n; i++) {
        tally_frame_convert(&t->frame, t->reader.values.schema,
                            t->frame.cell + rows[i] * t->frame.width,
                            x + i * s->features, &label[i]);
        label[i] = 0; /* unused */
    }
    return TALLY_OK;
}

static tally_status fetch_sparse(const tally_source *s, tally_split split,
                                 const uint64_t *rows, size_t n, tally_sparse_batch *x,
                                 int32_t *label)
{
    const table *t = s->inner;
    const tally_frame *f = &t->frame;

    (void)split;
    for (size_t i = 0; i < n; i++)
        TALLY_TRY(tally_frame_append(f, t->reader.values.schema,
                                     f->cell + rows[i] * f->width,
                                     (size_t)t->sparse.mean_entries, x, &label[i]));
    return TALLY_OK;
}

static const tally_source_ops batch_source = {
    .about = {.name = "rows",
              .brief = "rows of a file",
              .paper = "",
              .brings = "provides sparse_rows"},
    .fetch = fetch
};

static void begin_batch(predict_input *r)
{
    table *t = r->inner;

    t->frame.count = 0;
}

static tally_status next(predict_input *r, bool *found)
{
    table *t = r->inner;
    const tally_csv_values *v = &t->reader.values;

    TALLY_TRY(tally_csv_reader_next(&t->reader, found));
    if (*found) return TALLY_OK;
    if (!*r->counts.clocks) tally_csv_describe_clocks(r->counts.clocks, v);
    r->counts.unknown += v->unknown;
    r->counts.missing += v->missing;
    r->counts.skipped_lines += v->file.counts.around + v->file.counts.headers +
                               v->file.counts.empty + v->totals;
    return TALLY_OK;
}

static void close(predict_input *r)
{
    table *t = r->inner;

    tally_csv_reader_close(&t->reader);
    tally_frame_close(&t->frame);
    json_decref(t->columns);
    if (t->about) tally_options_close(t->about, t->options);
}

/* The missing-value markers are those of training; the schema has its dialect. */
static tally_status open_options(table *t, const predict_request *a)
{
    static const char *const own[] = {"header", "separator", "point", "date_order",
                                      NULL};

    TALLY_TRY(tally_family_open(&tally_source_family,
                                a->data ? a->data : a->training_data, &t->about,
                                &t->options));
    if (!tally_provides(t->about, NULL, "csv_columns"))
        return TALLY_FAIL(OPTION,
                          "the model was trained on a table with columns; expected "
                          "--data csv:train=FILE, not data %s",
                          tally_member_label(&tally_source_family, t->about->name));
    for (const char *const *name = own; *name && !a->data; name++)
        TALLY_TRY(tally_options_set("data csv", t->about, t->options, *name, "auto"));
    if (!a->data)
        TALLY_TRY(
            tally_options_set("data csv", t->about, t->options, "encoding", "UTF-8"));
    return predict_read_options(a, t->about, t->options);
}

/* One Python process serves all parts. */
static tally_status open_part(predict_input *r, size_t part)
{
    table *t = r->inner;
    tally_row_reader *file = &t->reader.values.file;
    const tally_python python = file->arrow.python;

    file->arrow.python = (tally_python){0};
    tally_csv_reader_close(&t->reader);
    tally_frame_close(&t->frame);
    t->frame = (tally_frame){0};
    t->reader = (tally_csv_reader){.options = t->options,
                                   .path = r->files.path[part],
                                   .part = TALLY_PART_TEST,
                                   .has_parts = r->parts > 1,
                                   .columns = part ? NULL : t->columns};
    file->arrow.python = python;
    if (*r->schema.column[0].name) file->extra_partitions = r->files.partitions;
    return tally_csv_reader_open(&t->reader, &r->schema, &t->frame);
}

/* Whether the open part lacks a column of training, other than the label. */
static bool lacks_column(const predict_input *r)
{
    for (size_t k = 0; r->form->name && k < r->schema.count; k++)
        if (k != r->schema.label && *r->schema.column[k].name &&
            !tally_column_names_find(&r->form->index, r->schema.column[k].name, false,
                                     &(size_t){0}))
            return true;
    return r->form->absent > r->form->items;
}

/* The output has the columns of the first part, so that part gets those of all others. */
static tally_status add_other_columns(predict_input *r)
{
    table *t = r->inner;
    __attribute__((cleanup(tally_input_close))) tally_input in = {0};
    tally_row_request q = tally_csv_request(t->options, &r->schema);
    TALLY_SCOPED char *schema = tally_schema_print(&r->schema);

    q.label = NULL;
    TALLY_TRY(tally_input_open(&in, &r->files));
    TALLY_TRY(tally_column_union_find(
        &in, q, tally_hash_texts(0, (const char *[]){schema, q.encoding.name}, 2),
        &t->columns, NULL));
    return open_part(r, 0);
}

static void warn_of_absent(const predict_input *r)
{
    const table *t = r->inner;
    const tally_dialect *d = r->form;
    tally_column_names all = {0};
    tally_name_list absent = {0};
    char list[TALLY_NAME_LIST_TEXT_MAX];

    for (size_t k = 0; k < json_array_size(t->columns); k++)
        if (tally_column_names_add(&all,
                                   json_string_value(json_array_get(t->columns, k)), k))
            break;
    for (size_t k = d->columns - d->absent; k < d->columns; k++)
        if (!d->profile[k].is_item &&
            !tally_column_names_find(&all, d->name[k], false, &(size_t){0}))
            tally_name_list_add(&absent, d->name[k], NULL);
    tally_column_names_close(&all);
    if (absent.count)
        tally_warnings_add(
            &tally_file_record_get()->warnings,
            "the input has no column %s, with which the model was trained; the values count as missing",
            tally_name_list_print(&absent, 4, list));
}

static tally_status open(predict_input *r, const predict_request *a)
{
    table *t = r->inner;

    TALLY_TRY(tally_schema_parse(&r->schema, a->schema_text));
    TALLY_TRY(open_options(t, a));
    const tally_csv *o = t->options;
    const char *file = !a->data ? "-" : o->test ? o->test : o->train;
    if (a->data && o->test && o->test_encoding)
        TALLY_TRY(tally_options_set("data csv", t->about, t->options, "encoding",
                                    o->test_encoding));
    if (!file)
        return TALLY_FAIL(OPTION, "--data csv names no file; expected csv:train=FILE");
    TALLY_TRY(predict_input_list_rows(r, a, file));
    TALLY_TRY(open_part(r, 0));
    r->row = &t->reader.values.file;
    r->form = &t->reader.values.file.dialect;
    r->cells = &t->reader.values.file.record;
    if (!r->is_stdin && (r->parts > 1 || r->row->keys) && lacks_column(r))
        TALLY_TRY(add_other_columns(r));
    warn_of_absent(r);
    t->sparse =
        (tally_sparse_source){fetch_sparse, (double)tally_schema_entries(&r->schema)};
    r->source = (tally_source){.ops = &batch_source,
                               .features = tally_schema_features(&r->schema),
                               .classes = tally_schema_classes(&r->schema),
                               .train_count = PREDICT_BATCH,
                               .inner = t};
    r->split = TALLY_TRAIN;
    return TALLY_OK;
}

const predict_reader predict_table = {.size = sizeof(table),
                                      .open = open,
                                      .open_part = open_part,
                                      .begin_batch = begin_batch,
                                      .next = next,
                                      .close = close};
