/* table.c — the rows of a table as the inputs of a model, by the reader of training. */

#include "api/inference/inference.h"
#include "base/declaration.h"
#include "base/text.h"
#include "data/tabular/csv/csv_parse.h"
#include "data/tabular/csv/csv_summary.h"
#include "data/tabular/csv/values.h"

typedef struct tally_inference_table {
    const tally_about *about;
    void *stored;      /* the options of the run's source */
    tally_csv options; /* borrows from them */
    tally_schema schema;
    tally_frame frame;
    tally_csv_reader reader;
} table;

static void close_table(table *t)
{
    tally_csv_reader_close(&t->reader);
    tally_frame_close(&t->frame);
    if (t->about) tally_options_close(t->about, t->stored);
}

/* A row in memory is like a column file without names, whose types change from row to row. */
static tally_status open_row(tally_row_reader *file, size_t columns)
{
    TALLY_TRY(tally_dialect_numeric(&file->dialect, "the row", columns));
    file->dialect.notation = file->request.notation;
    file->has_objects = file->arrow.is_column_file = true;
    file->arrow.rows = file->record.line = 1;
    file->arrow.columns = columns;
    file->arrow.column = tally_allocate(columns, sizeof *file->arrow.column);
    file->record.cell = tally_allocate(columns, sizeof *file->record.cell);
    if (file->arrow.column && file->record.cell) return TALLY_OK;
    return TALLY_FAIL(MEMORY, "no memory for %zu columns", columns);
}

/* path NULL: for rows in memory. */
static tally_status open_table(table *t, const tally_inference *m, const char *path)
{
    tally_row_reader *file = &t->reader.values.file;

    if (!m->info.column_count)
        return TALLY_FAIL(OPTION, "%s was not trained on a table", m->path);
    TALLY_TRY(tally_family_open(&tally_source_family, m->run.options->data, &t->about,
                                &t->stored));
    t->options.default_missing = true;
    if (tally_provides(t->about, NULL, "csv_columns"))
        t->options.missing = ((const tally_csv *)t->stored)->missing;
    t->schema = m->table;
    t->schema.exact = false; /* every model takes missing values */
    t->reader = (tally_csv_reader){
        .options = &t->options, .path = path, .part = TALLY_PART_TEST};
    file->request = tally_csv_request(&t->options, &t->schema);
    file->request.skips_cells = true;
    TALLY_TRY(path ? tally_row_reader_open(file, path)
                   : open_row(file, t->schema.count));
    TALLY_TRY(tally_csv_reader_begin(&t->reader, &t->schema, &t->frame, false));
    for (const tally_csv_slot *s = t->reader.slot; s < t->reader.slot + t->reader.slots;
         s++) {
        t->frame.base[s->place] =
            s->to->kind == TALLY_NUMBER && !s->to->has_levels ? s->to->from : 0;
        if (file->arrow.is_column_file && s->to->mark)
            file->dialect.mark[s->cell] = s->to->mark;
    }
    return TALLY_OK;
}

static void warn(tally_inference *m, const tally_csv_values *v)
{
    char text[TALLY_CLOCK_WARNING_MAX];
    size_t used = 0;

    for (size_t k = 0; k < m->table.count; k++) {
        const tally_column *c = &m->table.column[k];
        const tally_csv_gaps *g = &v->gaps[k];

        if (g->unknown)
            tally_text_append(
                m->warning, sizeof m->warning, &used,
                "column %s has categories that training did not see, such as \"%s\"\n",
                *c->name ? c->name : "without a name", g->category);
    }
    tally_csv_describe_clocks(text, v);
    if (*text)
        tally_text_append(m->warning, sizeof m->warning, &used, "%s", text);
    else if (used && m->warning[used - 1] == '\n')
        m->warning[used - 1] = '\0';
}

tally_status tally_inference_read_table(tally_inference *m, const char *path, double *x,
                                        size_t *count)
{
    __attribute__((cleanup(close_table))) table t = {0};
    const size_t capacity = *count, width = m->info.column_count;

    *m->warning = '\0';
    TALLY_TRY(open_table(&t, m, path));
    for (*count = 0;; ++*count) {
        bool found;

        t.frame.count = 0;
        TALLY_TRY(tally_csv_reader_next(&t.reader, &found));
        if (!found) break;
        for (size_t i = 0; *count < capacity && i < width; i++)
            x[*count * width + i] = (double)t.frame.cell[i] + t.frame.base[i];
    }
    warn(m, &t.reader.values);
    return TALLY_OK;
}

/* ---- one row in memory ---- */

void tally_inference_close_row_reader(tally_inference *m)
{
    if (m->row_reader) close_table(m->row_reader);
    free(m->row_reader);
    m->row_reader = NULL;
}

static tally_status open_row_reader(tally_inference *m)
{
    if (m->row_reader) return TALLY_OK;
    m->row_reader = tally_allocate(1, sizeof *m->row_reader);
    if (!m->row_reader) return TALLY_FAIL(MEMORY, "no memory to read a row");
    const tally_status status = open_table(m->row_reader, m, NULL);

    if (status) tally_inference_close_row_reader(m);
    return status;
}

bool tally_inference_takes_numbers(tally_inference *m)
{
    for (size_t i = 0; i < m->info.column_count; i++)
        if (m->encoding[i].categories || m->encoding[i].column->date.order)
            return false;
    if (open_row_reader(m)) return false;
    return !m->row_reader->options.missing || !*m->row_reader->options.missing;
}

/* Makes the next cell a column of one row.  word[1] <- its value; for a text, word holds the offsets. */
static bool take_cell(tally_passage *rest, tally_arrow_column *c, int64_t word[2])
{
    static const char codes[] = {'d', 'f', 'q', 't', 's'};
    static const tally_arrow_type types[] = {TALLY_ARROW_FLOAT64, TALLY_ARROW_FLOAT32,
                                             TALLY_ARROW_INT64, TALLY_ARROW_TIMESTAMP,
                                             TALLY_ARROW_TEXT};
    size_t size = 1 + sizeof *word;
    const char *code = rest->n < size ? NULL : memchr(codes, *rest->at, sizeof codes);

    if (!code) return false;
    memcpy(&word[1], rest->at + 1, sizeof *word);
    *c = (tally_arrow_column){.name = "",
                              .type = types[code - codes],
                              .declared = TALLY_TYPE_STRING,
                              .ticks = 1000000000,
                              .zone = "",
                              .values = &word[1]};
    if (c->type == TALLY_ARROW_TEXT) {
        if ((uint64_t)word[1] > rest->n - size) return false;
        c->offset = word;
        c->values = rest->at + size;
        size += (size_t)word[1];
    }
    *rest = (tally_passage){rest->at + size, rest->n - size};
    return true;
}

tally_status tally_inference_read_row(tally_inference *m, const char *cells,
                                      size_t size, double *x)
{
    tally_passage rest = {cells, size};

    *m->warning = '\0';
    TALLY_TRY(open_row_reader(m));
    tally_csv_reader *r = &m->row_reader->reader;
    tally_csv_values *v = &r->values;

    for (const tally_csv_slot *s = r->slot; s < r->slot + r->slots; s++) {
        int64_t word[2] = {0};
        tally_real value;

        if (!take_cell(&rest, &v->file.arrow.column[s->cell], word))
            return TALLY_FAIL(FORMAT,
                              "cell %zu of the row is truncated or has an unknown type",
                              s->place);
        /* Earlier rows must not decide the order of day and month, or repeat their warnings. */
        v->gaps[s->column].unknown = 0;
        if (s->to->date.order) {
            v->file.dialect.profile[s->cell] = (tally_profile){0};
            v->gaps[s->column] = (tally_csv_gaps){0};
        }
        TALLY_TRY(tally_typed_value_read(v, s, &v->file.arrow, 0, &value));
        x[s->place] = (double)value + v->frame->base[s->place];
    }
    if (rest.n) return TALLY_FAIL(FORMAT, "the row has more than %zu cells", r->slots);
    warn(m, v);
    return TALLY_OK;
}
