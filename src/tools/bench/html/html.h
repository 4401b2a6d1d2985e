/* html.h — a benchmark's tables and plots, which are made from its JSON.
 *
 * The same function prints the tables, and writes them to the page. */

#ifndef TALLY_TOOLS_BENCH_HTML_HTML_H
#define TALLY_TOOLS_BENCH_HTML_HTML_H

#include "tools/bench/bench.h"
#include "tools/report/charts.h"

enum { HTML_MAX_FIELDS = 12, HTML_MAX_ROWS = 64 };

typedef struct html_page {
    const char *title;
    const json_t *result, *rows;
    cli_column label; /* the text that names a row */
    const bench_call *call;
    void (*write_tables)(struct html_page *p);
    tally_status (*draw)(struct html_page *p);
    const void *context; /* for those two */
    bool is_html; /* set by html_write; until then, tables go to standard output */
    report_page report;
} html_page;

#define HTML_PLOTS_FLAG(path)                                                          \
    {                                                                                  \
        .name = "plots", .text = &(path), .value = "DIR", .help = PLOT_FILES_HELP      \
    }

/* Stacked bars. */
typedef struct html_chart {
    const char *name, *title, *unit;
    const char *part_column; /* of the CSV; NULL: one part, in the color of each row */
    double scale;
    const cli_column *parts;
    const char *note;   /* under the plot; NULL: html_clock_note */
    const char *values; /* the key of the list whose range a bar shows, or NULL */
} html_chart;

/* NAN or "" if there is none. */
double html_number(const json_t *object, const char *key);
const char *html_text(const json_t *object, const char *key);

/* Prints the values of a row under the columns' keys. */
void bench_write_cells(cli_table *t, const json_t *row, const cli_column *columns);

/* keys: of the columns, separated by spaces. */
void bench_print_csv(const json_t *rows, const char *keys);

/* The row's "color", or else that of the strategy that it names. */
size_t html_color(const html_page *p, const json_t *row);

/* For a plot: says so if the result is simulated, or is NULL. */
const char *html_clock_note(const html_page *p);

/* What the simulator's default clock does not know, and the remedy. */
#define HTML_FLOPS_CLOCK_NOTE                                                          \
    "Compression, plug-ins and updates are not measured here; --comm.clock cpu charges their CPU time."

/* For a plot of times: the same, but with that note if the result's "clock" is "flops". */
const char *html_time_note(const html_page *p);

/* Begins a section of the page; the terminal has none. */
void html_section(html_page *p, const char *id, const char *title);

/* A line of standard output, or a paragraph of the page. */
void html_say(html_page *p, const char *format, ...) TALLY_PRINTF(2, 3);

/* The columns follow the page's label.  On the page, those without any value are left out. */
void html_table(html_page *p, const json_t *rows, const char *caption,
                const cli_column *columns);

/* Adds to the open row of plots.  A row without its first part has no bar.  Negative parts shorten the others in proportion.
 * A row's "used_ranks" stand under its label. */
tally_status html_bars(html_page *p, const html_chart *c);

/* Whether rank 0 could write the call's page and plots.  Returns TALLY_OPTION or TALLY_FILE.  Collective. */
tally_status html_check(tally_comm *c, const bench_call *call);

/* Writes whatever p->call names, and frees p->report.  Returns TALLY_FILE or TALLY_MEMORY. */
tally_status html_write(html_page *p);

#endif
