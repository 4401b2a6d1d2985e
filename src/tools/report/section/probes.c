/* probes.c — the loss-landscape and Hessian diagnostics of the runs, side by side. */

#include "tools/report/page.h"

#include <string.h>

enum { LINES_MOST = 12 }; /* metrics that are plotted against steps */

/* The name of metric i after "probe/"; NULL if it is not a probe's. */
static const char *figure_of(const report_page *p, size_t i)
{
    const size_t n = strlen(REPORT_PROBES);

    return strncmp(p->metrics[i], REPORT_PROBES, n) == 0 ? p->metrics[i] + n : NULL;
}

/* A column for each run. */
static void write_metrics(report_page *p)
{
    const char *heads[REPORT_RUNS_MOST + 1] = {"metric"};

    for (size_t k = 0; k < p->count; k++)
        heads[k + 1] = report_format(p, "#%s", p->name[k]);
    sheet_table_begin(&p->sheet, false, "Last value of each probe metric", p->count + 1,
                      heads);
    for (size_t i = 0; i < p->metric_count; i++) {
        if (!figure_of(p, i)) continue;
        sheet_words(&p->sheet, figure_of(p, i));
        for (size_t k = 0; k < p->count; k++)
            report_write_last(&p->sheet, &p->runs[k], p->metrics[i]);
    }
    sheet_table_end(&p->sheet);
}

/* Whether it was measured more than once, in some run. */
static bool has_history(const report_page *p, const char *name)
{
    for (size_t k = 0; k < p->count; k++) {
        const report_column *c = report_run_column(&p->runs[k], name);

        if (c && c->count > 1) return true;
    }
    return false;
}

static tally_status draw_lines(report_page *p)
{
    for (size_t i = 0, drawn = 0; i < p->metric_count && drawn < LINES_MOST; i++) {
        report_chart chart = {.title = figure_of(p, i), .metrics = {p->metrics[i]}};

        if (!chart.title || !has_history(p, p->metrics[i])) continue;
        TALLY_TRY(report_draw_lines(p, &chart, REPORT_STEPS));
        drawn++;
    }
    return TALLY_OK;
}

/* The metrics of a probe are adjacent and begin with its name. */
static tally_status draw_landscapes(report_page *p)
{
    const char *last = "";

    for (size_t i = 0; i < p->metric_count; i++) {
        const char *figure = figure_of(p, i);

        if (!figure) continue;
        const char *probe = report_format(p, "%.*s", (int)strcspn(figure, "/"), figure);
        if (strcmp(probe, last) != 0) TALLY_TRY(report_draw_landscapes(p, probe));
        last = probe;
    }
    return TALLY_OK;
}

tally_status report_write_probes(report_page *p)
{
    size_t first = 0;

    while (first < p->metric_count && !figure_of(p, first))
        first++;
    if (first == p->metric_count) return TALLY_OK;
    write_metrics(p);
    if (report_draws(p)) TALLY_TRY(draw_landscapes(p));
    TALLY_TRY(draw_lines(p));
    for (size_t i = 0; i < p->metric_count; i++) {
        report_chart chart = {.title = p->metrics[i], .metrics = {p->metrics[i]}};

        if (figure_of(p, i) && has_history(p, chart.title))
            report_write_rows(p, &chart);
    }
    return TALLY_OK;
}
