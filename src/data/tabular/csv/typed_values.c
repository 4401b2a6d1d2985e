/* typed_values.c — converts the values of Parquet, Arrow and DataFrames to those that a frame stores.
 *
 * Numbers, durations and timestamps are taken from their buffers.  A category is known by its name, so it
 * becomes a cell and has the same name in every format.  So does a value that needs a message. */

#include "base/text.h"
#include "data/tabular/csv/values.h"
#include "data/tabular/matrix.h"

#include <stdio.h>
#include <string.h>
#include <strings.h>

/* The shortest text that reads back as x, as in a CSV file of pandas. */
static void print_real(double x, bool is_single, tally_strbuf *to)
{
    char text[TALLY_REAL_TEXT_MAX];

    tally_real_print(text, x, is_single);
    tally_strbuf_add_text(to, text);
    if (!text[strspn(text, "-0123456789")]) tally_strbuf_add_text(to, ".0");
}

/* An infinite number is missing, except among the categories of a DataFrame. */
static tally_status print_cell(tally_csv_values *v, const tally_arrow_reader *a,
                               const tally_arrow_column *c, size_t row)
{
    static const char zeros[TALLY_STREAM_ZEROS];
    const bool is_real =
        c->type == TALLY_ARROW_FLOAT32 || c->type == TALLY_ARROW_FLOAT64;
    const double x = is_real && c->declared && !tally_arrow_is_null(c, row)
                         ? tally_arrow_number(c, row)
                         : (double)NAN;

    v->cell.n = 0;
    if (isfinite(x) || (isinf(x) && a->is_column_file))
        print_real(x, c->type == TALLY_ARROW_FLOAT32 && !v->schema->has_text_cells,
                   &v->cell);
    else
        TALLY_TRY(tally_arrow_print(c, row, &v->cell));
    tally_strbuf_add(&v->cell, zeros, sizeof zeros);
    v->cell.n -= sizeof zeros;
    return tally_strbuf_status(&v->cell);
}

/* The record keeps its cell, which `tally predict` prints.  A declared "NA" is a category; a small
 * vocabulary shows whether training took it for one. */
static tally_status read_cell(tally_csv_values *v, const tally_csv_slot *s,
                              const tally_arrow_column *c, tally_real *to)
{
    tally_cell *cell = &v->file.record.cell[s->cell];
    bool *no_defaults = &v->file.dialect.notation.no_defaults;
    const tally_cell shown = *cell;
    const bool given = *no_defaults;

    *cell = (tally_cell){v->cell.at, (uint32_t)v->cell.n};
    *no_defaults |=
        c->declared && s->to->kind == TALLY_CATEGORY && (v->learns || s->to->buckets);
    const tally_status status = tally_csv_values_read(v, s, to);

    *cell = shown;
    *no_defaults = given;
    return status;
}

/* A reader of buffers has no preview, so the first batch shows the order of dates in strings. */
static void profile_dates(tally_date_profile *p, const tally_arrow_column *c,
                          size_t rows, bool is_numeric)
{
    for (size_t i = 0; i < rows && i < TALLY_PREVIEW_RECORDS; i++) {
        if (tally_arrow_is_null(c, i)) continue;
        const tally_passage text = tally_arrow_bytes(c, i);

        tally_date_profile_add(
            p, tally_date_traits(&(tally_cell){text.at, (uint32_t)text.n}, is_numeric));
    }
}

/* ---- the errors of a DataFrame that is predicted ---- */

static const char *name_of(const tally_csv_slot *s, char index[24])
{
    snprintf(index, 24, "%zu", s->place);
    return *s->to->name ? s->to->name : index;
}

static bool has_only_words(const tally_labels *l)
{
    char name[TALLY_WORD_MOST];

    for (size_t i = 0; i < l->count; i++) {
        tally_labels_name(l, i, name);
        if (tally_text_real(name, &(double){0}) || strcasecmp(name, "true") == 0 ||
            strcasecmp(name, "false") == 0)
            return false;
    }
    return l->count > 0;
}

/* Among words, a number that a program passes is probably the index of a category. */
static tally_status check_number(const tally_csv_values *v, const tally_csv_slot *s,
                                 double x)
{
    const bool is_numeric = s->to->kind == TALLY_NUMBER;
    char index[24], first[TALLY_WORD_MOST];

    if (is_numeric ? !isfinite(x) || isfinite((tally_real)x)
                   : isnan(x) || !has_only_words(&s->to->words))
        return TALLY_OK;
    if (is_numeric)
        return TALLY_FAIL(FORMAT,
                          "sample %zu has %g in column %s; expected a finite number",
                          v->rows, x, name_of(s, index));
    tally_labels_name(&s->to->words, 0, first);
    return TALLY_FAIL(MISMATCH,
                      "column %s has the value %s; expected a category such as '%s'",
                      name_of(s, index), (const char *)v->cell.at, first);
}

/* Returns TALLY_MISMATCH for a value of the wrong type. */
static tally_status read_predicted_cell(tally_csv_values *v, const tally_csv_slot *s,
                                        const tally_arrow_column *c, size_t row,
                                        tally_real *to)
{
    char index[24], reason[1024];

    if (c->type <= TALLY_ARROW_FLOAT64 && !tally_arrow_is_null(c, row))
        TALLY_TRY(check_number(v, s, tally_arrow_number(c, row)));
    const tally_status status = read_cell(v, s, c, to);

    if (status != TALLY_FORMAT || s->to->kind != TALLY_NUMBER || s->to->date.order)
        return status;
    snprintf(reason, sizeof reason, "%s", tally_error_sentence());
    return TALLY_FAIL(MISMATCH, "column %s is numeric; %s", name_of(s, index), reason);
}

/* ---- the interface ---- */

tally_status tally_typed_value_read(tally_csv_values *v, const tally_csv_slot *s,
                                    const tally_arrow_reader *a, size_t row,
                                    tally_real *to)
{
    if (s->cell >= a->columns) return tally_csv_values_read(v, s, to);
    const tally_arrow_column *c = &a->column[s->cell];
    tally_profile *p = &v->file.dialect.profile[s->cell];

    if (s->to->date.order && row == 0 && !p->date_reader.order &&
        !p->dates.readable[TALLY_DAY_FIRST] &&
        !p->dates.readable[TALLY_SHORT_YEAR_FIRST] && tally_arrow_has_bytes(c))
        profile_dates(&p->dates, c, a->rows,
                      v->file.dialect.notation.has_numeric_dates);
    if (s->to->kind != TALLY_NUMBER || tally_arrow_has_bytes(c) ||
        tally_arrow_is_null(c, row)) {
        /* The value needs its text. */
    } else if (c->type == TALLY_ARROW_TIMESTAMP || c->type == TALLY_ARROW_DATE) {
        const tally_time t = tally_arrow_time(c, row);

        if (s->to->date.order && !v->lists_dates && tally_time_is_in_range(t)) {
            *to = tally_csv_values_time(v, s, t);
            return TALLY_OK;
        }
    } else if (!s->to->date.order && *s->to->unit != '%') {
        const double x = tally_arrow_number(c, row);

        if (isfinite((tally_real)x) && (x < v->marker_min || x > v->marker_max)) {
            *to = tally_frame_encode(v->frame, s->place, x);
            return TALLY_OK;
        }
    }
    TALLY_TRY(print_cell(v, a, c, row));
    return v->has_model_units ? read_predicted_cell(v, s, c, row, to)
                              : read_cell(v, s, c, to);
}
