/* writer.c — rows with their predictions, as delimited text or JSON lines.
 *
 *     width,weight,predicted_kind,probability       {"width": 3.9, "weight": 1.08,
 *     3.9,1.08,currant,0.993                          "predicted_kind": "currant", ...}
 *
 * A cell that is not a number and begins with = + - @ is prefixed with an apostrophe, so
 * that a spreadsheet does not run it as a formula.  A class name stays as it was typed,
 * unless a spreadsheet could compute something from it. */

#include "tools/predict/writer.h"

#include "base/allocation.h"
#include "base/text.h"
#include "data/io/file_name.h"
#include "data/json.h"
#include "data/rows/rows.h"
#include "tools/console/csv/field.h"

#include <ctype.h>
#include <errno.h>
#include <math.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

enum { ADDED_NAME_MAX = TALLY_WORD_MOST + 32 };

/* ---- the buffer ---- */

static char *line_at(const predict_writer *w, size_t offset)
{
    return (char *)w->line.at + offset;
}

static tally_status end_text(predict_writer *w)
{
    tally_strbuf_add(&w->line, "", 1);
    return tally_strbuf_status(&w->line);
}

tally_status predict_writer_write(predict_writer *w, const char *text, size_t n)
{
    if (w->path) return tally_file_write(&w->file, text, n);
    if (fwrite(text, 1, n, stdout) == n) return TALLY_OK;
    return TALLY_FAIL(FILE, "cannot write to standard output: %s", strerror(errno));
}

/* ---- delimited text ---- */

/* Programs compare classes with their labels, so signs before a number or a word remain: -1, ++, -5%, +ve. */
static bool is_literal_class(const char *text)
{
    const char *rest = text + strspn(text, "+-@ ");
    bool is_word = true;

    for (const unsigned char *c = (const unsigned char *)rest; *c; c++)
        is_word &= isalpha(*c) || *c == '_' || *c == ' ' || *c >= 0x80;
    return is_word || tally_text_real(text, &(double){0}) ||
           (rest == text + 1 && !rest[strspn(rest, "0123456789.,%")]);
}

/* One field, followed by the separator.  literal: it needs no apostrophe. */
static void add_field(predict_writer *w, const char *text, bool literal)
{
    cli_csv_add_field(&w->line, text, w->separator, literal);
    tally_strbuf_add(&w->line, &w->separator, 1);
}

/* ---- names ---- */

static const char *name_of(const predict_writer *w, size_t k, char text[32])
{
    if (k == w->form->columns) return w->last_column;
    if (w->form->name && *w->form->name[k]) return w->form->name[k];
    snprintf(text, 32, "column%zu", k + 1);
    return text;
}

/* The output has a list or an object as the input does, without the columns of its items. */
static bool is_item(const predict_writer *w, size_t k)
{
    return w->form->items && w->form->profile[k].is_item;
}

/* An added column gets a suffix if the input has its name. */
static const char *name_added(const predict_writer *w, const char *prefix,
                              const char *name, char text[ADDED_NAME_MAX])
{
    snprintf(text, ADDED_NAME_MAX, "%s%s", prefix, name);
    for (int i = 2; tally_column_names_find(&w->form->index, text, true, &(size_t){0});
         i++)
        snprintf(text, ADDED_NAME_MAX, "%s%s_%d", prefix, name, i);
    return text;
}

static void name_prediction(const predict_writer *w, char text[ADDED_NAME_MAX])
{
    const char *label = w->schema->target.name;

    name_added(w, *label ? "predicted_" : "predicted", label, text);
}

static bool classifies(const predict_writer *w)
{
    return w->schema->target.kind == TALLY_CATEGORY;
}

static tally_status write_header(predict_writer *w)
{
    char name[ADDED_NAME_MAX], class[TALLY_WORD_MOST];

    if (w->json || !w->form->name) return TALLY_OK;
    for (size_t k = 0; k < w->columns; k++)
        add_field(w, w->form->name[w->cell[k]], false);
    name_prediction(w, name);
    add_field(w, name, false);
    if (classifies(w)) add_field(w, name_added(w, "", "probability", name), false);
    for (size_t i = 0; w->all_classes && i < w->schema->target.words.count; i++) {
        tally_labels_name(&w->schema->target.words, i, class);
        name_added(w, "p_", class, name);
        add_field(w, name, false);
    }
    if (w->last_column) add_field(w, w->last_column, false);
    TALLY_TRY(tally_strbuf_status(&w->line));
    *line_at(w, w->line.n - 1) = '\n';
    TALLY_TRY(predict_writer_write(w, w->line.at, w->line.n));
    w->line.n = 0;
    return TALLY_OK;
}

/* ---- rows ---- */

/* The decimal mark of a column that the model reads as numbers; otherwise 0. */
static char mark_of(const predict_writer *w, size_t k)
{
    return (char)(w->form->mark ? w->form->mark[k] : 0);
}

/* Other columns hold a number only if no character is lost by that, unlike in 007. */
static bool read_number(const predict_writer *w, const tally_cell *c, size_t k,
                        double *x)
{
    char unit[TALLY_UNIT_MOST];

    if (mark_of(w, k)) return tally_cell_number(c, mark_of(w, k), x);
    return tally_cell_quantity(c, w->form->point, x, unit) && !*unit &&
           fabs(*x) < 1e15 &&
           !(c->n > 1 && *c->at == '0' && isdigit((unsigned char)c->at[1]));
}

static bool is_literal(const predict_writer *w, const tally_cell *c, size_t k,
                       const char *text)
{
    double x;

    text += strspn(text, " \t\r\n");
    if (!*text || !strchr("=+-@", *text)) return true;
    return !text[strspn(text, "+-")] ||
           (read_number(w, c, k, &x) && !strchr(text, '(')) ||
           (is_literal_class(text) &&
            tally_labels_find(&w->schema->target.words, text) >= 0);
}

static json_t *value_of(const predict_writer *w, const tally_cell *c, size_t k,
                        const char *text)
{
    double x;

    if (w->text_columns && (k == w->text_columns[0] || k == w->text_columns[1]))
        return json_string(text);
    if (c->n == 0 || (mark_of(w, k) && tally_cell_is_missing(c, &w->form->notation)))
        return json_null();
    if (read_number(w, c, k, &x))
        return fabs(x) < 1e15 && !(floor(x) < x) ? json_integer((json_int_t)x)
                                                 : json_real(x);
    return json_string(text);
}

/* The cells as a JSON object without its last brace. */
static tally_status keep_object(predict_writer *w, const tally_records *cells)
{
    json_auto_t *row = json_object();
    TALLY_SCOPED_STRBUF text = {0};
    char name[32];

    for (size_t k = 0;
         k < w->form->columns + (w->last_column != NULL) && k < cells->count; k++) {
        if (is_item(w, k)) continue;
        tally_cell_copy(&cells->cell[k], &text);
        json_object_set_new(
            row, name_of(w, k, name),
            value_of(w, &cells->cell[k], k, tally_strbuf_text(&text).at));
    }
    TALLY_SCOPED char *line = json_dumps(row, JSON_COMPACT | JSON_REAL_PRECISION(15));

    if (!line) return TALLY_FAIL(MEMORY, "no memory for a row as JSON");
    tally_strbuf_add(&w->line, line, strlen(line) - 1);
    return end_text(w);
}

/* Keeps an object of the input without its last brace, on one line.  Its own text has the
 * digits of any number. */
static tally_status keep_original(predict_writer *w, const tally_row_reader *row)
{
    const bool has_text = row->json.n && memchr(row->json.at, ':', row->json.n) &&
                          !json_object_size(row->partitions);
    json_auto_t *object = row->json.n && !has_text
                              ? tally_json_parse(row->json.at, row->json.n, NULL)
                              : json_incref(row->object);

    if (row->json.n)
        json_object_update_missing(object, row->partitions);
    else if (!object)
        TALLY_TRY(tally_arrow_rows_object(row, &object));
    TALLY_SCOPED char *dumped = has_text ? NULL : json_dumps(object, JSON_COMPACT);
    const tally_passage text = has_text ? row->json : tally_passage_of(dumped);
    const size_t from = w->line.n;

    if (!text.n) return TALLY_FAIL(MEMORY, "no memory for a row as JSON");
    tally_strbuf_add(&w->line, text.at, text.n - 1);
    TALLY_TRY(tally_strbuf_status(&w->line));
    for (char *p = line_at(w, from); (p = strpbrk(p, "\r\n"));)
        *p = ' ';
    return end_text(w);
}

static tally_status keep_cell(predict_writer *w, const tally_records *cells, size_t k)
{
    const tally_cell empty = {""}, *c = k < cells->count ? &cells->cell[k] : &empty;
    TALLY_SCOPED_STRBUF text = {0};

    tally_cell_copy(c, &text);
    TALLY_TRY(tally_strbuf_status(&text));
    add_field(w, text.at, is_literal(w, c, k, text.at));
    return tally_strbuf_status(&w->line);
}

tally_status predict_writer_keep(predict_writer *w, const tally_records *cells,
                                 const tally_row_reader *row, size_t *from)
{
    *from = w->line.n;
    if (w->json)
        return row && row->has_objects ? keep_original(w, row) : keep_object(w, cells);
    for (size_t i = 0; i < w->columns; i++)
        TALLY_TRY(keep_cell(w, cells, w->cell[i]));
    TALLY_TRY(end_text(w));
    if (!w->last_column) return TALLY_OK;
    TALLY_TRY(keep_cell(w, cells, w->columns));
    *line_at(w, w->line.n - 1) = '\n';
    return end_text(w);
}

/* The output p of the model as a probability, or as a target in its unit.  *digits <- the
 * significant digits that it has: seven of the standard deviation, and all before the point. */
static double to_number(const predict_writer *w, tally_real p, int *digits)
{
    const tally_column *c = &w->schema->target;

    *digits = 6;
    if (classifies(w)) return (double)p;
    const double y = (double)p * c->by + c->from;
    *digits = (int)fmin(17, fmax(7, ceil(log10(fabs(y) / fmin(c->by * 1e-6, 1)))));
    return y;
}

/* Appends a number, with the decimal separator of the input. */
static void add_number(predict_writer *w, tally_real p)
{
    char text[40];
    int digits;
    const double x = to_number(w, p, &digits);

    snprintf(text, sizeof text, "%.*g", digits, x);
    char *point = strchr(text, '.');
    if (point) *point = w->point;
    add_field(w, text, true);
}

static tally_status put_object(predict_writer *w, size_t from, const char *class,
                               size_t best, const tally_real *p)
{
    char name[ADDED_NAME_MAX], other[TALLY_WORD_MOST];
    json_auto_t *prediction = json_object();
    int digits;
    const double y = to_number(w, p[0], &digits);

    name_prediction(w, name);
    json_object_set_new(prediction, name,
                        classifies(w) ? json_string(class) : json_real(y));
    if (classifies(w))
        json_object_set_new(prediction, name_added(w, "", "probability", name),
                            json_real((double)p[best]));
    for (size_t i = 0; w->all_classes && i < w->schema->target.words.count; i++) {
        tally_labels_name(&w->schema->target.words, i, other);
        name_added(w, "p_", other, name);
        json_object_set_new(prediction, name, json_real((double)p[i]));
    }
    TALLY_SCOPED char *text =
        json_dumps(prediction, JSON_COMPACT | (size_t)JSON_REAL_PRECISION(digits));
    if (!text) return TALLY_FAIL(MEMORY, "no memory for a prediction as JSON");
    *text = *line_at(w, from + 1) ? ',' : ' '; /* a row without cells is "{" */
    tally_strbuf_add_text(&w->output, line_at(w, from));
    tally_strbuf_add_text(&w->output, text);
    tally_strbuf_add_text(&w->output, "\n");
    return tally_strbuf_status(&w->output);
}

tally_status predict_writer_row(predict_writer *w, size_t from, size_t best,
                                const tally_real *p)
{
    char class[TALLY_WORD_MOST] = "";
    size_t end = w->line.n;

    if (classifies(w)) tally_labels_name(&w->schema->target.words, best, class);
    if (w->json) return put_object(w, from, class, best, p);
    tally_strbuf_add_text(&w->output, line_at(w, from));
    if (classifies(w)) add_field(w, class, is_literal_class(class));
    add_number(w, p[best]);
    for (size_t i = 0; w->all_classes && i < w->schema->target.words.count; i++)
        add_number(w, p[i]);
    TALLY_TRY(tally_strbuf_status(&w->line));
    if (!w->last_column) *line_at(w, w->line.n - 1) = '\n';
    tally_strbuf_add(&w->output, line_at(w, end), w->line.n - end);
    w->line.n = end;
    if (w->last_column)
        tally_strbuf_add_text(&w->output, strchr(line_at(w, from), '\0') + 1);
    return tally_strbuf_status(&w->output);
}

void predict_writer_clear(predict_writer *w)
{
    w->line.n = 0;
}

/* ---- the file ---- */

/* The separator of the input, unless the name of the file promises another. */
static char choose_separator(const predict_writer *w)
{
    const char *path = w->path ? w->path : "";
    char separator = w->form->separator;

    if (tally_name_ends_in(path, ".tsv")) return '\t';
    if (separator == ' ' || separator == '\n' ||
        (tally_name_ends_in(path, ".csv") && separator != ';'))
        return ',';
    return separator;
}

tally_status predict_writer_open(predict_writer *w)
{
    w->separator = choose_separator(w);
    w->point = w->form->point;
    w->columns = w->form->columns - w->form->items;
    w->names = w->form->name ? json_array() : NULL;
    w->cell = tally_allocate(w->columns + 1, sizeof *w->cell);
    if (!w->cell) return TALLY_FAIL(MEMORY, "no memory for %zu columns", w->columns);
    for (size_t k = 0, i = 0; k < w->form->columns; k++) {
        if (is_item(w, k)) continue;
        w->cell[i++] = k;
        if (w->form->name &&
            json_array_append_new(w->names, json_string_nocheck(w->form->name[k])) != 0)
            return TALLY_FAIL(MEMORY, "no memory for %zu columns", w->columns);
    }
    return TALLY_OK;
}

tally_status predict_writer_begin_part(predict_writer *w)
{
    const tally_dialect *d = w->form;
    size_t matched = 0;

    for (size_t k = 0; k < w->columns; k++) {
        const char *name =
            d->name ? json_string_value(json_array_get(w->names, k)) : NULL;

        if (name ? k < d->columns && strcmp(d->name[k], name) == 0
                 : d->columns == w->columns)
            w->cell[k] = k;
        else if (!name ||
                 tally_column_names_find(&d->index, name, false, &w->cell[k]) != 1)
            w->cell[k] = SIZE_MAX;
        matched += w->cell[k] != SIZE_MAX;
    }
    if (w->json || matched >= d->columns - d->items) return TALLY_OK;
    return TALLY_FAIL(
        FORMAT,
        "%s has columns that the first file lacks; --format jsonl writes each row with its own",
        d->file);
}

tally_status predict_writer_create(predict_writer *w)
{
    struct stat facts;

    if (!w->path) return write_header(w);
    if (stat(w->path, &facts) == 0 && !S_ISREG(facts.st_mode))
        return TALLY_FAIL(
            FILE, "cannot write predictions to %s: it is not a regular file", w->path);
    TALLY_TRY(tally_path(w->temporary, "%s.partial-%ld", w->path, (long)getpid()));
    TALLY_TRY(tally_file_create(&w->file, w->temporary));
    return write_header(w);
}

tally_status predict_writer_finish(predict_writer *w)
{
    if (!w->path) return TALLY_OK;
    TALLY_TRY(tally_file_finish(&w->file));
    if (rename(w->temporary, w->path) != 0)
        return TALLY_FAIL(FILE, "cannot rename %s to %s: %s", w->temporary, w->path,
                          strerror(errno));
    w->temporary[0] = '\0';
    return TALLY_OK;
}

void predict_writer_close(predict_writer *w)
{
    tally_file_close(&w->file);
    if (*w->temporary) unlink(w->temporary);
    tally_strbuf_close(&w->output);
    json_decref(w->names);
    free(w->cell);
    tally_strbuf_close(&w->line);
}
