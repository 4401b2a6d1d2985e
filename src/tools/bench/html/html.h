/* html.h — the parts of a benchmark's HTML page, which is made from its JSON. */

#ifndef TALLY_TOOLS_BENCH_HTML_HTML_H
#define TALLY_TOOLS_BENCH_HTML_HTML_H

#include "tools/bench/bench.h"
#include "tools/report/charts.h"

enum { HTML_MAX_FIELDS = 10, HTML_MAX_ROWS = 64 };

/* A value of each row.  A list of them ends with a NULL key. */
typedef struct html_field {
    const char *key, *title;
} html_field;

typedef struct html_page {
    report_page report;
    const char *title;
    const json_t *result, *rows;
    html_field label; /* the text that names a row */
    const bench_call *call;
} html_page;

/* A list of them ends with a NULL id. */
typedef struct html_section {
    const char *id, *title;
    tally_status (*write)(html_page *p);
} html_section;

/* The values of --html and --plots, or NULL. */
typedef struct html_output {
    const char *page, *plots;
} html_output;

#define HTML_PLOTS_FLAG(path)                                                          \
    {                                                                                  \
        .name = "plots", .text = &(path), .value = "DIR", .help = PLOT_FILES_HELP      \
    }

/* Stacked bars. */
typedef struct html_chart {
    const char *name, *title, *unit;
    const char *part_column; /* of the CSV; NULL: one part, in the color of each row */
    double scale;
    const html_field *parts;
    const char *note;   /* under the plot; NULL: html_clock_note */
    const char *values; /* the key of the list whose range a bar shows, or NULL */
} html_chart;

/* NAN or "" if there is none. */
double html_number(const json_t *object, const char *key);
const char *html_text(const json_t *object, const char *key);

enum { HTML_MAX_TEXT = 1024 };

/* A string, a boolean or a list as text, which may be in the buffer; NULL for any other value. */
const char *html_cell_text(const json_t *object, const char *key,
                           char buffer[HTML_MAX_TEXT]);

/* The row's "color", or else that of the strategy that it names. */
size_t html_color(const html_page *p, const json_t *row);

/* For a plot: says so if the result is simulated, or is NULL. */
const char *html_clock_note(const html_page *p);

/* What the simulator's default clock does not know, and the remedy. */
#define HTML_FLOPS_CLOCK_NOTE                                                          \
    "Compression, plug-ins and updates are not measured here; --comm.clock cpu charges their CPU time."

/* For a plot of times: the same, but with that note if the result's "clock" is "flops". */
const char *html_time_note(const html_page *p);

/* Columns and rows without any value are left out. */
void html_table(html_page *p, const char *caption, bool folded,
                const html_field *fields);

/* Adds to the open row of plots.  A row without its first part has no bar.  Negative parts shorten the others in proportion.
 * A row's "used_ranks" stand under its label. */
tally_status html_bars(html_page *p, const html_chart *c);

/* Sections: the result's list "failed", and the command line. */
tally_status html_failures(html_page *p);
tally_status html_command(html_page *p);

/* Whether the output could be written.  Returns TALLY_OPTION or TALLY_FILE. */
tally_status html_check(html_output output);

/* Writes whatever the output names, and frees p->report.  Returns TALLY_FILE or TALLY_MEMORY. */
tally_status html_write(html_page *p, const html_section *sections, html_output output);

#endif
