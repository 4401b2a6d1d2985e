/* table.c — rows of text and numbers on standard output: for people, as CSV, as JSON.
 */

#include "tools/console/table.h"

#include "base/printable.h"
#include "tools/console/csv/field.h"
#include "tools/console/json.h"
#include "tools/console/words.h"

#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* One cell, with what separates it from the one before. */
static void print_cell(const cli_table *t, const char *text, bool is_numeric)
{
    bool first = t->at == t->columns;

    if (t->style == CLI_CSV) {
        TALLY_SCOPED_STRBUF field = {0};

        cli_csv_add_field(&field, text, ',', is_numeric);
        printf("%s%s", first ? "" : ",", tally_strbuf_text(&field).at);
    } else {
        /* A name that is longer than its column has a line of its own. */
        bool longer = first && (int)strlen(text) > abs(t->at->width);

        if (longer) puts(text);
        printf("%s%*s", first ? "" : "  ", t->at->width, longer ? "" : text);
    }
}

static void go_on(cli_table *t)
{
    t->at++;
    if (t->at->key) return;
    t->at = t->columns;
    if (t->style == CLI_JSON) {
        json_array_append_new(t->rows, t->row);
        t->row = json_object();
    } else {
        putchar('\n');
        fflush(stdout);
    }
}

void cli_table_open(cli_table *t, cli_style style, const cli_column *columns)
{
    *t = (cli_table){.style = style, .columns = columns, .at = columns};
    if (style == CLI_JSON) {
        t->rows = json_array();
        t->row = json_object();
        return;
    }
    for (const cli_column *c = columns; c->key; c++) {
        print_cell(t, style == CLI_CSV ? c->key : c->title, false);
        go_on(t);
    }
}

static void add_text(cli_table *t, const char *text, bool is_numeric)
{
    char shown[1024];

    snprintf(shown, sizeof shown, "%s", text);
    tally_printable_make(shown);
    if (t->style == CLI_JSON)
        json_object_set_new(t->row, t->at->key, json_string(shown));
    else
        print_cell(t, shown, is_numeric);
    go_on(t);
}

void cli_table_text(cli_table *t, const char *text)
{
    add_text(t, text, false);
}

void cli_table_numbers(cli_table *t, const char *text)
{
    add_text(t, text, true);
}

/* Of a column of counts: a mean over ranks or rounds need not be one. */
static bool is_count(const cli_table *t, double x)
{
    return t->at->digits == 0 && x == trunc(x) && fabs(x) < 0x1p53;
}

/* With fewer digits where all do not fit. */
static void print_fitting(const cli_column *c, double x, char *text, size_t most)
{
    int digits = c->digits, length;

    do
        length = snprintf(text, most, "%.*f", digits, x);
    while (length > c->width && digits-- > 0);
}

void cli_table_number(cli_table *t, double x)
{
    char text[64] = "";

    if (t->style == CLI_JSON) {
        json_object_set_new(t->row, t->at->key,
                            is_count(t, x) ? json_integer((json_int_t)x)
                                           : cli_json_number(x));
        go_on(t);
        return;
    }
    if (!isfinite(x))
        snprintf(text, sizeof text, "%s", t->style == CLI_CSV ? "" : "-");
    else if (t->style == CLI_CSV && is_count(t, x))
        snprintf(text, sizeof text, "%.0f", x);
    else if (t->style == CLI_CSV)
        snprintf(text, sizeof text, "%.9g", x);
    else if (t->at->digits == CLI_BYTE_RATE)
        cli_scaled(1e9 * x, "B/s", text);
    else if (t->at->digits == CLI_BIT_RATE)
        cli_scaled(8e9 * x, "bit/s", text);
    else if (t->at->digits < 0)
        snprintf(text, sizeof text, "%.2g", x);
    else
        print_fitting(t->at, x, text, sizeof text);
    print_cell(t, text, true);
    go_on(t);
}

json_t *cli_table_take(cli_table *t)
{
    json_t *rows = t->rows;

    t->rows = NULL;
    cli_table_close(t);
    return rows;
}

void cli_table_close(cli_table *t)
{
    json_decref(t->rows);
    json_decref(t->row);
    *t = (cli_table){0};
}
