/* table.c — the rows of a table file as the inputs of a model, by the reader of training. */

#include "api/inference/inference.h"
#include "base/declaration.h"
#include "base/text.h"
#include "data/source.h"
#include "data/tabular/csv/csv_parse.h"
#include "data/tabular/csv/csv_summary.h"

typedef struct table {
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

static tally_status open_table(table *t, const tally_inference *m, const char *path)
{
    tally_row_reader *file = &t->reader.values.file;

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
    TALLY_TRY(tally_row_reader_open(file, path));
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
    if (!width) return TALLY_FAIL(OPTION, "%s was not trained on a table", m->path);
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
