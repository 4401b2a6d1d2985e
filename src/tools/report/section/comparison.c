/* comparison.c — the opening of a report: a row for each series, and the plots that compare them. */

#include "tools/report/annotations.h"
#include "tools/report/page.h"
#include "tools/report/series/series.h"

#include <math.h>
#include <string.h>
#include <strings.h>

enum { MAX_OPENING_PLOTS = 6, MAX_COLUMNS = 7 };

/* A column has one unit, in which its values are multiplied by `scale`. */
typedef struct column {
    report_measure measure;
    const char *head;
    double scale;
    report_set runs;
} column;

static column column_of(report_page *p, report_measure m, const char *head,
                        report_set runs)
{
    static const char *const units[] = {"B", "kB", "MB", "GB", "TB"};
    column c = {m, head, 1, runs & ~m.missing};
    double least = (double)INFINITY;
    size_t unit = 0;

    for (size_t k = 0; k < p->count; k++)
        if (m.value[k] > 0) least = fmin(least, m.value[k]);
    while (unit < 4 && isfinite(least) && least >= 100 * pow(1000, (double)unit))
        unit++;
    if (m.axis.unit == PLOT_SHARE) c.scale = 100;
    if (m.axis.unit == PLOT_BYTES) c.scale = pow(1000, -(double)unit);
    c.head = report_format(p,
                           m.axis.unit == PLOT_SHARE   ? "#%s (%%)"
                           : m.axis.unit == PLOT_BYTES ? "#%s (%s)"
                                                       : "#%s",
                           head, units[unit]);
    return c;
}

static const char *text_of(report_page *p, const column *c, double x)
{
    x *= c->scale;
    if (c->measure.axis.unit == PLOT_SHARE) return report_format(p, "%.2f", x);
    if (fabs(x) >= 99.95 && fabs(x) < 1e9) return report_format(p, "%.0f", x);
    return report_format(p, fabs(x) > 0 ? "%#.3g" : "%g", x);
}

static void write_cell(report_page *p, const column *c, report_set runs)
{
    const double zeros[REPORT_RUNS_MOST] = {0};
    plot_series s = {0};

    report_summarize(p, runs & c->runs, zeros, zeros, c->measure.value, &s);
    if (!s.count) {
        sheet_no_cell(&p->sheet);
        return;
    }
    const char *min = text_of(p, c, s.min[0]), *max = text_of(p, c, s.max[0]);

    sheet_mean(&p->sheet, s.y[0], text_of(p, c, s.y[0]),
               strcmp(min, max) != 0 ? report_format(p, "(%s to %s)", min, max) : "");
}

static void write_row(report_page *p, size_t k, const column *columns, size_t count)
{
    const report_run *r = &p->runs[k];
    const report_set runs = p->series[k], scored = runs & ~columns[0].measure.missing;

    sheet_words(&p->sheet,
                report_with_used_ranks(p, k, report_name_without_hosts(p, k)));
    sheet_number(&p->sheet, report_given_ranks(r));
    sheet_mean(&p->sheet, report_count(scored),
               report_format(p, "%d", report_count(scored)),
               scored == runs ? "" : report_format(p, "of %d", report_count(runs)));
    for (size_t i = 0; i < count; i++)
        write_cell(p, &columns[i], runs);
}

/* Each clock has its own column. */
static void write_table(report_page *p)
{
    const report_measure quality = report_quality(p), time = report_time(p);
    const char *heads[MAX_COLUMNS] = {"series", "#hosts", "#runs"};
    column columns[MAX_COLUMNS] = {
        column_of(p, quality, quality.axis.label, report_all(p))};
    report_set simulated = 0;
    size_t count = 1;

    for (size_t k = 0; k < p->count; k++) {
        if (report_is_simulated(&p->runs[k])) simulated |= report_only(k);
        if (strcmp(report_run_key(&p->runs[k], "comm.node"), "1") != 0)
            heads[1] = "#ranks";
    }
    if (simulated)
        columns[count++] = column_of(p, time, "simulated time (s)", simulated);
    if (simulated != report_all(p))
        columns[count++] = column_of(p, time, "measured time (s)", ~simulated);
    columns[count++] =
        column_of(p, report_bytes(p), "sent by all ranks", report_all(p));
    for (size_t i = 0; i < count; i++)
        heads[3 + i] = columns[i].head;
    sheet_table_begin(
        &p->sheet, false,
        "Final values: the mean over seeds, and their range where they differ",
        3 + count, heads);
    for (size_t k = 0; k < p->count; k++)
        if (report_first(p->series[k]) == k) write_row(p, k, columns, count);
    sheet_table_end(&p->sheet);
    if (quality.missing)
        sheet_say(
            &p->sheet, "%s",
            report_omitted(p, quality.missing,
                           report_format(p, "unfinished, diverged, or without a %s",
                                         quality.axis.label)));
}

static void show(report_page *p, report_picture *picture)
{
    sheet_picture(&p->sheet, picture->svg, picture->title, picture->note);
    picture->svg = NULL;
}

tally_status report_write_held(report_page *p)
{
    for (size_t i = 0; i < p->held_count; i++)
        if (p->held[i].svg) show(p, &p->held[i]);
    return TALLY_OK;
}

static void write_plots(report_page *p)
{
    const char *quality = report_quality(p).name,
               *option = p->sweep.is_numeric ? report_option_measure(p).name : "time";
    const char *const wanted[][3] = {
        {"final ", quality, option },
        {"final ", "time",  option },
        {"final ", quality, "bytes"},
        {"",       quality, "time" },
        {"",       quality, "bytes"},
        {"",       "loss",  "steps"},
        {"",       quality, "steps"},
        {"",       "loss",  "time" },
        {"",       "loss",  "bytes"},
    };
    size_t shown = 0;

    for (size_t w = 0; w < sizeof wanted / sizeof *wanted; w++) {
        const char *name =
            report_format(p, "%s%s %s", wanted[w][0], wanted[w][1], wanted[w][2]);

        for (report_picture *at = p->held; at < p->held + p->held_count; at++)
            if (at->svg && strcasecmp(at->name, name) == 0 &&
                shown++ < MAX_OPENING_PLOTS)
                show(p, at);
    }
}

tally_status report_write_comparison(report_page *p)
{
    if (p->count == 1) report_write_facts(p);
    write_table(p);
    if (p->held_count <= MAX_OPENING_PLOTS) return report_write_held(p);
    write_plots(p);
    return TALLY_OK;
}
