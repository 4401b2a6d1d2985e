/* html.c — a benchmark's tables and plots, which are made from its JSON. */

#include "tools/bench/html/html.h"

#include "tally/collective.h"
#include "tally/tally.h"

#include "base/file.h"
#include "base/scalar.h"
#include "base/text.h"
#include "data/io/file_name.h"
#include "data/json.h"
#include "data/messages/advice.h"

#include <errno.h>
#include <libgen.h>
#include <math.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

enum { MAX_TEXT = 1024, MAX_CSV_COLUMNS = 64, SCREEN = 100, MIN_LABEL_WIDTH = 10 };

double html_number(const json_t *object, const char *key)
{
    return tally_json_number_at(object, key, (double)NAN);
}

const char *html_text(const json_t *object, const char *key)
{
    return tally_json_text_at(object, key);
}

/* A string, a boolean or a list as text; NULL for any other value. */
static const char *cell_text(const json_t *object, const char *key,
                             char buffer[MAX_TEXT])
{
    const json_t *cell = json_object_get(object, key);
    size_t used = 0;

    if (json_is_boolean(cell)) return json_is_true(cell) ? "yes" : "no";
    for (size_t i = 0; i < json_array_size(cell); i++) {
        const json_t *item = json_array_get(cell, i);

        if (json_is_number(item))
            tally_text_append(buffer, MAX_TEXT, &used, " %#.4g",
                              json_number_value(item));
        else
            tally_text_append(buffer, MAX_TEXT, &used, " %s",
                              json_is_string(item) ? json_string_value(item) : "-");
    }
    return used ? buffer + 1 : json_string_value(cell);
}

/* ---- tables and charts ---- */

size_t html_color(const html_page *p, const json_t *row)
{
    const json_t *color = json_object_get(row, "color");

    if (row == json_object_get(p->result, "one_host")) return PLOT_ONE_HOST;
    return color ? (size_t)json_integer_value(color)
                 : report_color_of_strategy(html_text(row, p->label.key));
}

void bench_write_cells(cli_table *t, const json_t *row, const cli_column *columns)
{
    char buffer[MAX_TEXT];

    for (const cli_column *c = columns; c->key; c++) {
        const char *text = cell_text(row, c->key, buffer);
        const json_t *first = json_array_get(json_object_get(row, c->key), 0);

        if (!text)
            cli_table_number(t, html_number(row, c->key));
        else if (first && !json_is_string(first))
            cli_table_numbers(t, text);
        else
            cli_table_text(t, text);
    }
}

static void print_rows(const json_t *rows, cli_style style, const cli_column *columns)
{
    cli_table table;

    cli_table_open(&table, style, columns);
    for (size_t i = 0; i < json_array_size(rows); i++)
        bench_write_cells(&table, json_array_get(rows, i), columns);
    cli_table_close(&table);
}

void bench_print_csv(const json_t *rows, const char *keys)
{
    cli_column columns[MAX_CSV_COLUMNS + 1] = {0};
    char copy[2 * MAX_TEXT], *rest = copy;

    snprintf(copy, sizeof copy, "%s", keys);
    for (size_t i = 0; i < MAX_CSV_COLUMNS; i++)
        columns[i].key = strtok_r(i ? NULL : copy, " ", &rest);
    print_rows(rows, CLI_CSV, columns);
}

void html_section(html_page *p, const char *id, const char *title)
{
    if (p->is_html) sheet_section(&p->report.sheet, id, title, false);
}

void html_say(html_page *p, const char *format, ...)
{
    va_list arguments;

    va_start(arguments, format);
    json_auto_t *line = json_vsprintf(format, arguments);

    va_end(arguments);
    if (line && p->is_html) sheet_say(&p->report.sheet, "%s", json_string_value(line));
    if (line && !p->is_html) puts(json_string_value(line));
}

/* The label's column has the width of the longest, if the others leave so much. */
static void print_table(cli_column label, const json_t *rows, const cli_column *others)
{
    cli_column columns[1 + HTML_MAX_FIELDS + 1] = {label};
    int room = SCREEN;
    size_t width = 0;

    for (size_t k = 0; others[k].key; k++) {
        columns[1 + k] = others[k];
        room -= others[k].width + 2;
    }
    for (size_t i = 0; i < json_array_size(rows); i++)
        width = tally_max(width, strlen(html_text(json_array_get(rows, i), label.key)));
    columns->width = -(int)fmax(fmin((double)width, room), MIN_LABEL_WIDTH);
    print_rows(rows, CLI_TEXT, columns);
}

static bool has_column(const json_t *rows, const char *key)
{
    char buffer[MAX_TEXT];

    for (size_t i = 0; i < json_array_size(rows); i++) {
        const json_t *row = json_array_get(rows, i);
        const char *text = cell_text(row, key, buffer);

        if (text ? text[strspn(text, " -")] != '\0' : isfinite(html_number(row, key)))
            return true;
    }
    return false;
}

void html_table(html_page *p, const json_t *rows, const char *caption,
                const cli_column *columns)
{
    report_sheet *s = &p->report.sheet;
    const char *heads[1 + HTML_MAX_FIELDS] = {p->label.title},
                          *keys[1 + HTML_MAX_FIELDS] = {p->label.key};
    size_t count = 1;
    char buffer[MAX_TEXT];

    if (!p->is_html) {
        printf("\n%s\n", caption);
        print_table(p->label, rows, columns);
        return;
    }
    for (const cli_column *c = columns; c->key; c++) {
        if (!has_column(rows, c->key)) continue;
        keys[count] = c->key;
        heads[count++] = report_format(
            &p->report, "%s%s",
            cell_text(json_array_get(rows, 0), c->key, buffer) ? "" : "#", c->title);
    }
    if (count == 1) return;
    sheet_table_begin(s, false, caption, count, heads);
    for (size_t i = 0; i < json_array_size(rows) * count; i++) {
        const json_t *row = json_array_get(rows, i / count);
        const double x = html_number(row, keys[i % count]);
        const char *text = cell_text(row, keys[i % count], buffer);

        if (text)
            sheet_words(s, text);
        else
            sheet_number_if(s, isfinite(x), fabs(x) < 1e-9 ? 0 : x); /* clocks round */
    }
    sheet_table_end(s);
}

const char *html_clock_note(const html_page *p)
{
    return json_is_true(json_object_get(p->result, "simulated"))
               ? "The hosts are simulated."
               : NULL;
}

const char *html_time_note(const html_page *p)
{
    return strcmp(html_text(p->result, "clock"), "flops") == 0
               ? "The hosts are simulated. " HTML_FLOPS_CLOCK_NOTE
               : html_clock_note(p);
}

/* Keeps the sum. */
static void remove_negative(double *parts, size_t count)
{
    double positive = 0, negative = 0;

    for (size_t k = 0; k < count; k++) {
        positive += fmax(parts[k], 0);
        negative += fmin(parts[k], 0);
    }
    for (size_t k = 0; k < count && negative < 0 && positive > 0; k++)
        parts[k] = fmax(parts[k], 0) * (1 + negative / positive);
}

static void find_range(const json_t *list, double scale, double *min, double *max)
{
    *min = *max = (double)NAN;
    for (size_t i = 0; i < json_array_size(list); i++) {
        *min = fmin(*min, scale * json_number_value(json_array_get(list, i)));
        *max = fmax(*max, scale * json_number_value(json_array_get(list, i)));
    }
}

tally_status html_bars(html_page *p, const html_chart *c)
{
    const char *labels[HTML_MAX_ROWS], *sublabels[HTML_MAX_ROWS],
        *names[HTML_MAX_FIELDS];
    double values[HTML_MAX_ROWS * HTML_MAX_FIELDS], min[HTML_MAX_ROWS],
        max[HTML_MAX_ROWS];
    size_t colors[HTML_MAX_ROWS];
    const plot_caption caption = {c->name, c->title,
                                  c->note ? c->note : html_clock_note(p)};
    plot_bars bars = {caption,        c->unit,          p->label.key,
                      c->part_column, c->unit,          .labels = labels,
                      .names = names, .colors = colors, .value = values};

    for (; c->parts[bars.parts].key; bars.parts++) {
        names[bars.parts] = c->parts[bars.parts].title;
        colors[bars.parts] = PLOT_PART + bars.parts;
    }
    for (size_t i = 0; i < json_array_size(p->rows); i++) {
        const json_t *row = json_array_get(p->rows, i);

        if (isnan(html_number(row, c->parts->key))) continue;
        for (size_t k = 0; k < bars.parts; k++)
            values[bars.rows * bars.parts + k] =
                c->scale * html_number(row, c->parts[k].key);
        remove_negative(values + bars.rows * bars.parts, bars.parts);
        if (c->values)
            find_range(json_object_get(row, c->values), c->scale, &min[bars.rows],
                       &max[bars.rows]);
        if (!c->part_column) colors[bars.rows] = html_color(p, row);
        sublabels[bars.rows] = html_text(row, "used_ranks");
        labels[bars.rows++] = html_text(row, p->label.key);
    }
    bars.sublabels = sublabels;
    bars.min = min;
    bars.max = c->values ? max : NULL;
    if (bars.parts == 1) bars.ends = values; /* a loss may be negative */
    return report_draw_bars(&p->report, &bars);
}

/* ---- the page ---- */

static tally_status write_command(html_page *p)
{
    report_sheet *s = &p->report.sheet;

    sheet_code_begin(s);
    sheet_code_word(s, "tally");
    sheet_code_word(s, "bench");
    sheet_code_word(s, strrchr(p->call->topic->command, ' ') + 1);
    for (int i = 0; i < p->call->count; i++) {
        TALLY_SCOPED_STRBUF quoted = {0};

        tally_advice_add_word(&quoted, p->call->words[i]);
        TALLY_TRY(tally_strbuf_status(&quoted));
        sheet_code_word(s, quoted.at);
    }
    sheet_code_end(s);
    return TALLY_OK;
}

static tally_status write_page(html_page *p)
{
    report_sheet *s = &p->report.sheet;

    p->is_html = true;
    p->report.files.path = p->call->plots;
    sheet_begin(s, p->title);
    sheet_section(s, "plots", "Plots", false);
    TALLY_TRY(p->draw(p));
    sheet_section(s, "results", "Results", false);
    p->write_tables(p);
    sheet_section(s, "command", "Command", true);
    TALLY_TRY(write_command(p));
    sheet_end(s, "Written by tally " TALLY_VERSION ".");
    TALLY_TRY(tally_arena_check(&p->report.memory, "the page"));
    TALLY_TRY(tally_strbuf_status(&s->text));
    if (p->call->html)
        TALLY_TRY(tally_file_replace(p->call->html, s->text.at, s->text.n));
    return p->call->plots ? plot_files_write(&p->report.files) : TALLY_OK;
}

static tally_status check_page(const char *path)
{
    char copy[TALLY_PATH_MOST];
    struct stat facts;

    if (strchr(path, '.')) TALLY_TRY(plot_files_refuse_image(path));
    if (tally_name_ends_in(path, ".svg .csv"))
        return TALLY_FAIL(OPTION, "--html writes HTML; use --plots %s",
                          TALLY_QUOTED(path));
    TALLY_TRY(tally_name_check(path, ".html .htm", "--html writes HTML"));
    TALLY_TRY(tally_path(copy, "%s", path));
    if (!*path || (stat(path, &facts) == 0 && !S_ISREG(facts.st_mode)))
        return TALLY_FAIL(FILE, "cannot write the page to %s: it is not a regular file",
                          path);
    if (access(dirname(copy), W_OK | X_OK) != 0)
        return TALLY_FAIL(FILE, "cannot write the page to %s: %s", path,
                          strerror(errno));
    return TALLY_OK;
}

tally_status html_check(tally_comm *c, const bench_call *call)
{
    tally_status status = TALLY_OK;

    if (!call->html && !call->plots) return TALLY_OK;
    if (c->rank == 0 && call->html) status = check_page(call->html);
    if (c->rank == 0 && call->plots && !status)
        status = plot_files_check(&(plot_files){call->plots});
    return tally_agree(c, status);
}

tally_status html_write(html_page *p)
{
    const tally_status status =
        p->call->html || p->call->plots ? write_page(p) : TALLY_OK;

    report_page_close(&p->report);
    return status;
}
