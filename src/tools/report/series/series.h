/* series.h — which runs are the same experiment, and which experiments differ in one option. */

#ifndef TALLY_TOOLS_REPORT_SERIES_SERIES_H
#define TALLY_TOOLS_REPORT_SERIES_SERIES_H

#include "tools/report/charts.h"

#include <string.h>

/* ---- given.c ---- */

/* Among the given options: how the names of recorded facts begin, and the user's name for the series. */
#define REPORT_RECORDED "recorded."
#define REPORT_TITLE    REPORT_RECORDED "title"

static inline bool report_is_recorded(const char *name)
{
    return strncmp(name, REPORT_RECORDED, strlen(REPORT_RECORDED)) == 0;
}

/* Sets r->stored, r->given and r->words, whose names are options, their keys ("trainer.bits"), "hosts",
 * "ranks-per-host" and "link". */
void report_read_given(report_page *p, report_run *r);

/* Whether two runs have the same value for this name.  A difference that follows from another option counts
 * only if counts_derived is set. */
bool report_given_agrees(const report_run *a, const report_run *b, const char *name,
                         bool counts_derived);

/* ---- recorded.c ---- */

/* Adds the model, the checksum of the data, the hosts and other facts of the folder to r->given.
 * options: the resolved values of those that can change a result. */
void report_read_recorded(report_page *p, report_run *r, const char *options);

/* The options from which a difference in such a fact follows, so that a legend need not name it; "*" for
 * any.  NULL if the difference does not count, as when a run has not recorded the fact. */
const char *report_recorded_causes(const report_run *a, const report_run *b,
                                   const char *name);

/* ---- series.c ---- */

/* Sets p->varied, and the series and legend of each run. */
void report_find_series(report_page *p);

/* The runs that differ from run k only in the seed and in `except`. */
report_set report_runs_like(const report_page *p, size_t k, const char *except);

/* The options in which two runs disagree, apart from `except`: a key, or a list of options. */
size_t report_count_differences(const report_page *p, size_t i, size_t k,
                                const char *except, bool counts_derived);

/* What tells run k from the others, apart from `except`: "--hosts 15".  It may be "". */
const char *report_words_of(report_page *p, size_t k, const char *except);

/* The name of run k's series, for a table that has a column of hosts. */
const char *report_name_without_hosts(report_page *p, size_t k);

/* "Omitted (REASON): a, b. ", or "" for no run. */
const char *report_omitted(report_page *p, report_set runs, const char *reason);

/* ---- sweep.c ---- */

/* The hosts, and the options that do not change how long a step takes. */
#define REPORT_FREE_OPTIONS                                                               \
    "hosts ranks-per-host rate rate_scaling rate_reference schedule epochs steps warmup " \
    "validate patience validate_every census replica_every resync start"

/* Sets the points of s: for each value of by[run] among the runs, the means of x[run] and y[run], and
 * the range of the latter.  A run whose `by` or y is NAN is skipped. */
void report_summarize(report_page *p, report_set runs, const double *by,
                      const double *x, const double *y, plot_series *s);

/* Sets p->sweep, p->by_ranks, p->hidden and the styles. */
void report_find_sweeps(report_page *p);

/* ---- final.c ---- */

typedef struct report_measure {
    const char *name;
    plot_axis axis;
    double value[REPORT_RUNS_MOST]; /* of each run, or NAN */
    report_set missing;
} report_measure;

/* The final values of the runs that have ended, and the option of p->sweep. */
report_measure report_quality(const report_page *p);
report_measure report_time(report_page *p);
report_measure report_bytes(const report_page *p);
report_measure report_option_measure(report_page *p);

/* The final quality, time and bytes against each other, and against the option that the runs vary. */
tally_status report_draw_final(report_page *p);

#endif
