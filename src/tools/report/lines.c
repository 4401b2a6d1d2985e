/* lines.c — metrics over steps, seconds and bytes, several runs in one picture.
 *
 * A color and a marker are a run, a stroke (solid, dashed, crosses, dotted) a metric. */

#include "tools/report/annotations.h"
#include "tools/report/page.h"

#include <math.h>

enum {
    CURVES_MOST = REPORT_RUNS_MOST * CHART_METRICS_MOST,
    BYTES_PER_RANK = REPORT_OVER
};

static const struct {
    const char *metric, *over, *name, *label, *column;
    plot_unit unit;
} axes[] = {
    {NULL,                  "steps",      "steps", "steps",                   "step",    PLOT_COUNT },
    {"train/seconds",       "time",       "time",  "training time (s)",       "seconds", PLOT_NUMBER},
    {REPORT_ALL_BYTES,      "bytes sent", "bytes", "bytes sent by all ranks", "bytes",
     PLOT_BYTES                                                                                     },
    {"exchange/bytes_sent", "bytes sent", "bytes", "bytes sent per rank",     "bytes",
     PLOT_BYTES                                                                                     },
};

/* Rows without the metric of the horizontal axis are left out. */
static tally_status read_points(plot_series *s, tally_arena *arena, const report_run *r,
                                const report_column *c, const char *x_metric)
{
    const report_column *across = x_metric ? report_run_column(r, x_metric) : NULL;
    double *x = tally_arena_allocate(arena, c->count, sizeof *x),
           *y = tally_arena_allocate(arena, c->count, sizeof *y);

    TALLY_TRY(tally_arena_check(arena, "%zu points", c->count));
    for (size_t i = 0; i < c->count; i++) {
        x[s->count] = (double)r->steps[c->row[i]];
        if (!x_metric || report_column_at(across, c->row[i], &x[s->count]))
            y[s->count++] = c->value[i];
    }
    s->x = x;
    s->y = y;
    return TALLY_OK;
}

/* Runs that sent eight times as much as others leave those in a corner: then logarithms.  0 if
 * all curves end at 0, as on one rank, which sends nothing. */
static double ratio_of_ends(const plot_chart *c)
{
    double least = (double)INFINITY, most = 0;

    for (const plot_series *s = c->series; s < c->series + c->count; s++) {
        const double end = plot_amount(s->x[s->count - 1]);

        if (end > 0) least = fmin(least, end);
        most = fmax(most, end);
    }
    return most / least;
}

static plot_chart describe(report_page *p, const report_chart *chart, size_t by)
{
    plot_chart c = {.name_column = p->runs->path ? "run" : "strategy"};

    c.caption.name = report_format(p, "%s %s", chart->title, axes[by].name);
    c.caption.title = report_format(p, "%s against %s", chart->title, axes[by].over);
    c.x = (plot_axis){axes[by].label, axes[by].column, axes[by].unit,
                      .includes_zero = true};
    c.y = (plot_axis){chart->y_label ? chart->y_label : chart->metrics[0], "value",
                      chart->share ? PLOT_SHARE : PLOT_NUMBER,
                      .may_be_logarithmic = !chart->share};
    if (by == REPORT_TIME) c.x.label = report_time_label(p, c.x.label);
    return c;
}

static const char *label_of_target(report_page *p, const report_chart *chart)
{
    return chart->share ? report_format(p, "target: %g %%", 100 * chart->target)
                        : report_format(p, "target: %g", chart->target);
}

tally_status report_draw_lines(report_page *p, const report_chart *chart,
                               report_over over)
{
    if (!report_draws(p) || p->count == 0) return TALLY_OK;
    /* The curves of a benchmark have no run folder, and no totals. */
    const size_t by = over == REPORT_BYTES && !p->runs->path ? BYTES_PER_RANK : over;
    TALLY_SCOPED_ARENA arena = {0};
    plot_series series[CURVES_MOST + 1];
    plot_chart c = describe(p, chart, by);
    report_values samples = {0};

    c.series = series;
    for (size_t k = 0; k < p->count; k++) {
        const size_t before = c.count;

        for (size_t m = 0; m < CHART_METRICS_MOST && chart->metrics[m]; m++) {
            const report_column *column =
                report_run_curve(&p->runs[k], chart->metrics[m]);
            plot_series *s = &series[c.count];

            if (!column) continue;
            *s = (plot_series){p->name[k], p->legend[k], column->name,
                               chart->strokes[m], p->style[k]};
            s->style.stroke = (plot_stroke)m;
            TALLY_TRY(read_points(s, &arena, &p->runs[k], column, axes[by].metric));
            c.count += s->count > 0;
        }
        if (c.count > before) report_values_add(&samples, p->name[k], p->samples[k]);
    }
    if (by == REPORT_STEPS) c.caption.note = report_note_of_steps(p, NULL, &samples);
    if (by == REPORT_TIME) c.caption.note = chart->time_note;
    if (ratio_of_ends(&c) <= 0) return TALLY_OK;
    c.x.is_logarithmic = by != REPORT_STEPS && ratio_of_ends(&c) > 8;
    if (chart->target > 0)
        series[c.count++] = plot_guide(label_of_target(p, chart), NULL, &chart->target);
    return report_draw_chart(p, &c);
}
