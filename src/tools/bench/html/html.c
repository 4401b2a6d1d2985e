/* html.c — the parts of a benchmark's HTML page, which is made from its JSON. */

#include "tools/bench/html/html.h"

#include "tally/tally.h"

#include "base/file.h"
#include "base/text.h"
#include "data/io/file_name.h"
#include "data/json.h"
#include "data/messages/advice.h"

#include <errno.h>
#include <libgen.h>
#include <math.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

double html_number(const json_t *object, const char *key)
{
    return tally_json_number_at(object, key, (double)NAN);
}

const char *html_text(const json_t *object, const char *key)
{
    return tally_json_text_at(object, key);
}

const char *html_cell_text(const json_t *object, const char *key,
                           char buffer[HTML_MAX_TEXT])
{
    const json_t *cell = json_object_get(object, key);
    size_t used = 0;

    if (json_is_boolean(cell)) return json_is_true(cell) ? "yes" : "no";
    for (size_t i = 0; i < json_array_size(cell); i++) {
        const json_t *item = json_array_get(cell, i);

        if (json_is_number(item))
            tally_text_append(buffer, HTML_MAX_TEXT, &used, " %#.4g",
                              json_number_value(item));
        else
            tally_text_append(buffer, HTML_MAX_TEXT, &used, " %s",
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

static bool has_cell(const json_t *row, const char *key)
{
    char buffer[HTML_MAX_TEXT];
    const char *text = html_cell_text(row, key, buffer);

    return text ? text[strspn(text, " -")] != '\0' : isfinite(html_number(row, key));
}

static bool has_row(const json_t *row, const html_field *fields)
{
    while (fields->key && !has_cell(row, fields->key))
        fields++;
    return fields->key != NULL;
}

static bool has_column(const json_t *rows, const char *key)
{
    for (size_t i = 0; i < json_array_size(rows); i++)
        if (has_cell(json_array_get(rows, i), key)) return true;
    return false;
}

void html_table(html_page *p, const char *caption, bool folded, const html_field *all)
{
    report_sheet *s = &p->report.sheet;
    const char *heads[1 + HTML_MAX_FIELDS] = {p->label.title};
    html_field fields[HTML_MAX_FIELDS + 1] = {0};
    size_t count = 0;

    for (const html_field *f = all; f->key; f++) {
        if (!has_column(p->rows, f->key)) continue;
        fields[count++] = *f;
        heads[count] = report_format(&p->report, "#%s", f->title);
    }
    if (count == 0) return;
    sheet_table_begin(s, folded, caption, 1 + count, heads);
    for (size_t i = 0; i < json_array_size(p->rows); i++) {
        const json_t *row = json_array_get(p->rows, i);

        if (!has_row(row, fields)) continue;
        sheet_words(s, html_text(row, p->label.key));
        for (const html_field *f = fields; f->key; f++) {
            const double x = html_number(row, f->key);
            char buffer[HTML_MAX_TEXT];
            const char *text = html_cell_text(row, f->key, buffer);

            if (text)
                sheet_words(s, text);
            else
                sheet_number_if(s, isfinite(x),
                                fabs(x) < 1e-9 ? 0 : x); /* clocks round */
        }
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

/* ---- sections ---- */

tally_status html_failures(html_page *p)
{
    const char *const heads[] = {p->label.title, "Outcome", "Reason"};
    const json_t *failed = json_object_get(p->result, "failed");
    report_sheet *s = &p->report.sheet;

    if (json_array_size(failed) == 0) {
        sheet_say(s, "No run was refused or diverged.");
        return TALLY_OK;
    }
    sheet_table_begin(s, false, "Runs without a result", 3, heads);
    for (size_t i = 0; i < json_array_size(failed); i++) {
        sheet_words(s, html_text(json_array_get(failed, i), p->label.key));
        sheet_words(s, html_text(json_array_get(failed, i), "outcome"));
        sheet_words(s, html_text(json_array_get(failed, i), "reason"));
    }
    sheet_table_end(s);
    return TALLY_OK;
}

tally_status html_command(html_page *p)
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

static tally_status write_page(html_page *p, const html_section *sections,
                               html_output output)
{
    report_sheet *s = &p->report.sheet;

    p->report.files.path = output.plots;
    sheet_begin(s, p->title);
    for (size_t i = 0; sections[i].id; i++) {
        sheet_section(s, sections[i].id, sections[i].title, false);
        TALLY_TRY(sections[i].write(p));
    }
    sheet_end(s, "Written by tally " TALLY_VERSION ".");
    TALLY_TRY(tally_arena_check(&p->report.memory, "the page"));
    TALLY_TRY(tally_strbuf_status(&s->text));
    if (output.page) TALLY_TRY(tally_file_replace(output.page, s->text.at, s->text.n));
    return output.plots ? plot_files_write(&p->report.files) : TALLY_OK;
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

tally_status html_check(html_output output)
{
    if (output.page) TALLY_TRY(check_page(output.page));
    return output.plots ? plot_files_check(&(plot_files){output.plots}) : TALLY_OK;
}

tally_status html_write(html_page *p, const html_section *sections, html_output output)
{
    const tally_status status =
        output.page || output.plots ? write_page(p, sections, output) : TALLY_OK;

    plot_files_close(&p->report.files);
    tally_strbuf_close(&p->report.sheet.text);
    tally_arena_free(&p->report.memory);
    return status;
}
