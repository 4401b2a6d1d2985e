/* page.h — a whole report. */

#ifndef TALLY_CLI_REPORT_PAGE_H
#define TALLY_CLI_REPORT_PAGE_H

#include "tools/report/charts.h"

/* Writes all of it into p->sheet; p->sheet.style, runs and count are set. */
tally_status report_page_write(report_page *p);

/* Whether some run has this metric, or entries of that name. */
bool report_has_metric(const report_page *p, const char *name);
bool report_has_entries(const report_page *p, const char *name);

/* summary.c: how ranks agreed in a run, "vote" or "gather, topk". */
const char *report_method(report_page *p, const report_run *r);

/* runs.c: the text of an option with its member under the standard name: "mse" for the
 * loss "squared". */
const char *report_shown(report_page *p, const char *option, const char *text);

/* Whether a run's seconds are those of a virtual clock. */
bool report_is_simulated(const report_run *r);

bool report_has_one_node(const report_run *r);

/* Whether run k has one rank, or is the smallest job on one host beside jobs on several. */
bool report_is_one_host(const report_page *p, size_t k);

/* The label of an axis of time, which says if runs are simulated. */
const char *report_time_label(report_page *p, const char *label);

/* colours.c: sets the style of each run from p->sweep. */
void report_choose_styles(report_page *p);

/* colours.c: one host with an ordinary optimizer, which is the base of speedups. */
bool report_is_baseline(const report_page *p, size_t k);

/* An option under the name that the command line shows: "--batch-size". */
const char *report_flag(report_page *p, const char *name);

/* parts.c: what a step's time is made of.  A run, or one of its ranks, has no seconds
 * of a part: 0.  Where an exchange is not divided, or not all of it, the rest of it is
 * REPORT_EXCHANGE. */
typedef enum report_part {
    REPORT_GRADIENT,
    REPORT_ENCODE,
    REPORT_WAIT,
    REPORT_WIRE,
    REPORT_DECODE,
    REPORT_EXCHANGE,
    REPORT_APPLY,
    REPORT_PARTS
} report_part;

extern const char *const report_part_names[REPORT_PARTS];
extern const char *const report_part_metrics[REPORT_PARTS];

/* False: the run, or rank, tells nothing of its parts.  Those of a step are rank 0's, or the mean
 * of the workers of an asynchronous run. */
bool report_parts_of_step(const report_run *r, double seconds[REPORT_PARTS]);
bool report_parts_of_rank(const report_run *r, uint64_t rank,
                          double seconds[REPORT_PARTS]);

/* *seconds <- those of the same ranks in all steps, by the part's metric; false: there are none. */
bool report_part_total(const report_run *r, report_part part, double *seconds);

/* Bars of the parts that are not 0 everywhere; value[row * REPORT_PARTS + part]. */
tally_status report_draw_parts(report_page *p, const plot_bars *bars);

/* How the metrics of probes.c and of quantization.c begin. */
#define REPORT_PROBES       "probe/"
#define REPORT_QUANTIZATION "quantization/"

/* The contents of sections and of their parts.  A section without any is left out. */
tally_status report_write_comparison(report_page *p);
tally_status report_write_held(report_page *p);
void report_write_facts(report_page *p);
tally_status report_write_summary(report_page *p);
tally_status report_write_adaptation(report_page *p);
void report_write_differences(report_page *p);
tally_status report_write_classes(report_page *p);
tally_status report_write_samples(report_page *p);
tally_status report_write_scaling(report_page *p);
tally_status report_write_time(report_page *p);
void report_write_stages(report_page *p);
tally_status report_write_ranks(report_page *p);
tally_status report_write_probes(report_page *p);
tally_status report_write_quantization(report_page *p);
tally_status report_write_staleness(report_page *p);
tally_status report_write_tensors(report_page *p);
tally_status report_write_hosts(report_page *p);
tally_status report_write_runs(report_page *p);

/* landscape.c: the newest curves or surfaces that a probe has saved, of all runs side by
 * side.  An unreadable table is skipped with a warning. */
tally_status report_draw_landscapes(report_page *p, const char *probe);

/* landscape.c: reads at most `max` numbers of a CSV text, and returns how many. */
size_t report_parse_numbers(const char *text, size_t max, double *x);

/* A cell with the last value of a metric; empty if the run has none. */
void report_write_last(report_sheet *s, const report_run *r, const char *metric);

/* Seconds, bytes and metrics of a chart row by row, a table for each run. */
void report_write_rows(report_page *p, const report_chart *chart);

#endif
