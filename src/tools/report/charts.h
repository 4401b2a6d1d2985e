/* charts.h — the pictures of a report, each with the table behind it. */

#ifndef TALLY_CLI_REPORT_CHARTS_H
#define TALLY_CLI_REPORT_CHARTS_H

#include "tools/console/words.h"
#include "tools/report/folder.h"
#include "tools/report/plot/bars.h"
#include "tools/report/plot/files.h"
#include "tools/report/plot/series.h"
#include "tools/report/sheet.h"

enum {
    REPORT_RUNS_MOST = 128,
    REPORT_HELD_MOST = 17,  /* twelve curves and five final results */
    REPORT_DRAWN_MOST = 16, /* of more runs, none has pictures of its own */
    CHART_METRICS_MOST = 4
};

/* Runs of a page, one bit each. */
__extension__ typedef unsigned __int128 report_set;

static inline report_set report_only(size_t run)
{
    return (report_set)1 << run;
}

/* runs must not be empty. */
static inline size_t report_first(report_set runs)
{
    return (size_t)((uint64_t)runs ? __builtin_ctzll((uint64_t)runs)
                                   : 64 + __builtin_ctzll((uint64_t)(runs >> 64)));
}

static inline int report_count(report_set runs)
{
    return __builtin_popcountll((uint64_t)runs) +
           __builtin_popcountll((uint64_t)(runs >> 64));
}

/* Runs that are drawn as one series. */
typedef struct report_line {
    report_set runs, base; /* base: of its speedup */
    size_t typical;        /* the run that gives it its name and color */
    const char *name;
    plot_style style;
} report_line;

/* The series of every plot against an option. */
typedef struct report_sweep {
    const char *option;
    bool is_numeric;
    double x[REPORT_RUNS_MOST]; /* of each run; NAN: it does not have the option */
    const char *categories[REPORT_RUNS_MOST];
    size_t category_count;
    /* After the lines come the references: one host, and runs without the option. */
    report_line lines[2 * REPORT_RUNS_MOST];
    size_t line_count, count;
    size_t score; /* 0: no line has two points */
} report_sweep;

#define REPORT_TRAFFIC_COLUMN                                                          \
    "bytes sent by all ranks" /* programs select the column by this name */
#define REPORT_TRAFFIC "gradient " REPORT_TRAFFIC_COLUMN
#define REPORT_TRAFFIC_NOTE                                                            \
    "Bytes are those of the training steps, without control messages, evaluation, checkpoints and setup."

/* A plot that has been drawn, and is not yet on the page. */
typedef struct report_picture {
    const char *name, *svg, *title, *note;
} report_picture;

/* What the parts of a report share. */
typedef struct report_page {
    report_sheet sheet;
    report_run *runs; /* borrowed */
    size_t count;
    tally_arena memory;   /* labels, metrics, and the results of report_format */
    const char **metrics; /* the names that any run has, in order of appearance */
    size_t metric_count;
    const char *name[REPORT_RUNS_MOST]; /* of each run, and unique */
    /* annotations.h: texts of each run for its plots, or NULL. */
    const char *used_ranks[REPORT_RUNS_MOST], *samples[REPORT_RUNS_MOST];
    /* series/series.c: the runs of a series share their legend and style. */
    json_t *varied;            /* its keys are the given options in which runs differ */
    bool are_related;          /* those are few enough for a legend */
    const char *shared_attack; /* the flag, if all runs have it; notes name it */
    report_set series[REPORT_RUNS_MOST]; /* of each run; 0: it is alone */
    const char *series_name[REPORT_RUNS_MOST], *legend[REPORT_RUNS_MOST];
    plot_style style[REPORT_RUNS_MOST];
    report_set hidden;     /* the runs whose learning curves are only in the CSV */
    report_sweep sweep;    /* the lines of the final results */
    report_sweep by_ranks; /* the lines of speedups */
    bool holds;            /* plots go to `held`, from which the opening chooses */
    report_picture held[REPORT_HELD_MOST];
    size_t held_count;
    plot_files files;     /* plots are kept for it if it has a path */
    int pictures;         /* so far */
    size_t left_out;      /* folders that cannot be read */
    tally_strbuf reasons; /* why, each a clause */
} report_page;

static inline report_set report_all(const report_page *p)
{
    return p->count < REPORT_RUNS_MOST ? report_only(p->count) - 1 : ~(report_set)0;
}

/* A string that lasts as long as the page.  Without memory it is "", and writing the page
 * fails at its end. */
#define report_format(p, ...) cli_format(&(p)->memory, __VA_ARGS__)

/* Frees all but the runs. */
void report_page_close(report_page *p);

/* One or more metrics over steps, seconds and bytes, of all runs in one picture each.
 */
typedef struct report_chart {
    const char *title;                       /* "Loss" */
    const char *metrics[CHART_METRICS_MOST]; /* solid, dashed, crosses, dotted */
    bool share;                              /* 0..1, drawn in percent */
    const char *strokes[CHART_METRICS_MOST]; /* the legend of several metrics */
    const char *y_label;                     /* NULL: the first metric */
    double target;                           /* a horizontal line; 0: none */
    const char *time_note;                   /* under the plot against time, or NULL */
} report_chart;

typedef enum report_over {
    REPORT_STEPS,
    REPORT_TIME,
    REPORT_BYTES,
    REPORT_OVER
} report_over;

tally_status report_draw_lines(report_page *p, const report_chart *chart,
                               report_over over);

/* Whether plots are wanted, on the page or as files. */
bool report_draws(const report_page *p);

/* Each draws a plot, unless it is empty or unwanted, and adds it to the page and to its files. */
tally_status report_draw_bars(report_page *p, const plot_bars *bars);
tally_status report_draw_chart(report_page *p, const plot_chart *chart);

/* The same for a figure that the caller has drawn. */
tally_status report_add_figure(report_page *p, const plot_figure *f);

/* colours.c: the color of the strategy that these options amount to. */
size_t report_color_of(const char *trainer, const char *mix, const char *exchange,
                       const char *codec);
size_t report_color_of_strategy(const char *name);

/* Gives styles[i] a marker that no earlier style has, and a shade that none of its color has. */
void report_choose_marker(plot_style *styles, size_t i);

#endif
