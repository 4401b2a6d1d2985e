/* lines.c — metrics over steps, seconds and bytes, several runs in one picture.
 *
 * A color and a marker are a series, a stroke (solid, dashed, crosses, dotted) a metric. */

#include "tools/report/annotations.h"
#include "tools/report/page.h"

#include <math.h>

enum {
    CURVES_MOST = REPORT_RUNS_MOST * CHART_METRICS_MOST * 3 / 2, /* with the means */
    BYTES_PER_RANK = REPORT_OVER
};

static const struct {
    const char *metric, *over, *name, *label, *column;
    plot_unit unit;
} axes[] = {
    {NULL,                  "steps",      "steps", "steps",                        "step",    PLOT_COUNT },
    {"train/seconds",       "time",       "time",  "training time (s)",            "seconds", PLOT_NUMBER},
    {REPORT_ALL_BYTES,      "bytes sent", "bytes", REPORT_TRAFFIC,                 "bytes",   PLOT_BYTES },
    {"exchange/bytes_sent", "bytes sent", "bytes", "gradient bytes sent per rank",
     "bytes",                                                                                 PLOT_BYTES },
};

/* Rows without the metric of the horizontal axis are left out.  *steps: those of the points. */
static tally_status read_points(plot_series *s, double **steps, tally_arena *arena,
                                const report_run *r, const report_column *c,
                                const char *x_metric)
{
    const report_column *across = x_metric ? report_run_column(r, x_metric) : NULL;
    double *x = tally_arena_allocate(arena, c->count, sizeof *x),
           *y = tally_arena_allocate(arena, c->count, sizeof *y);

    *steps = tally_arena_allocate(arena, c->count, sizeof **steps);
    TALLY_TRY(tally_arena_check(arena, "%zu points", c->count));
    for (size_t i = 0; i < c->count; i++) {
        x[s->count] = (*steps)[s->count] = (double)r->steps[c->row[i]];
        if (!x_metric || report_column_at(across, c->row[i], &x[s->count]))
            y[s->count++] = c->value[i];
    }
    s->x = x;
    s->y = y;
    return TALLY_OK;
}

/* The mean of n curves at each step that any has logged, with the others interpolated.  A curve counts
 * from its first point to its last.  Final values are one point, at whichever steps the runs ended. */
static void average(plot_series *to, tally_arena *arena, plot_series *const *curves,
                    const double *const *steps, size_t n)
{
    size_t next[REPORT_RUNS_MOST] = {0}, points = 0;

    for (size_t k = 0; k < n; k++)
        points += curves[k]->count;
    plot_mean mean = plot_mean_open(to, arena, points);

    for (double step = -1, later = 0; isfinite(step); step = later) {
        later = (double)INFINITY;
        for (size_t k = 0; k < n; k++) {
            const plot_series *s = curves[k];
            const size_t i = next[k];

            if (i == s->count) continue;
            const bool is_logged = steps[k][i] <= step || points == n;

            if (is_logged || i > 0) {
                const size_t from = is_logged ? i : i - 1;
                const double t = is_logged ? 0
                                           : (step - steps[k][from]) /
                                                 (steps[k][i] - steps[k][from]),
                             y = s->y[from] + t * (s->y[i] - s->y[from]);

                if (isfinite(y))
                    plot_mean_add(&mean, s->x[from] + t * (s->x[i] - s->x[from]), y);
            }
            next[k] += is_logged;
            if (next[k] < s->count) later = fmin(later, steps[k][next[k]]);
        }
        plot_mean_end_point(&mean);
    }
}

/* Appends a mean for each metric that several runs of a series have, and hides their curves. */
static void add_means(const report_page *p, plot_chart *c, plot_series *series,
                      tally_arena *arena, size_t *runs, double *const *steps)
{
    const size_t count = c->count;

    for (size_t i = 0; i < count; i++) {
        plot_series *curves[REPORT_RUNS_MOST], *mean = &series[c->count];
        const double *their_steps[REPORT_RUNS_MOST];
        size_t n = 0;

        for (size_t k = i; k < count && !series[i].is_hidden; k++) {
            if (!(p->series[runs[i]] & report_only(runs[k])) ||
                series[k].style.stroke != series[i].style.stroke)
                continue;
            their_steps[n] = steps[k];
            curves[n++] = &series[k];
        }
        if (n < 2) continue;
        *mean = series[i];
        mean->name = p->series_name[runs[i]];
        mean->count = 0;
        mean->is_summary = true;
        average(mean, arena, curves, their_steps, n);
        runs[c->count] = runs[i];
        c->count += mean->count > 0;
        while (n > 0 && mean->count > 0)
            curves[--n]->is_hidden = true;
    }
}

/* Runs that sent eight times as much as others leave those in a corner: then logarithms.  0 if
 * all curves end at 0, as on one rank, which sends nothing. */
static double ratio_of_ends(const plot_chart *c)
{
    double least = (double)INFINITY, most = 0;

    for (const plot_series *s = c->series; s < c->series + c->count; s++) {
        const double end = plot_amount(s->x[s->count - 1]);

        if (s->is_hidden) continue;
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
    size_t runs[CURVES_MOST];
    double *steps[CURVES_MOST];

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
            TALLY_TRY(read_points(s, &steps[c.count], &arena, &p->runs[k], column,
                                  axes[by].metric));
            runs[c.count] = k;
            c.count += s->count > 0;
        }
        if (c.count > before && !(p->hidden >> k & 1) &&
            !(p->series[k] & (report_only(k) - 1)))
            report_values_add(&samples,
                              p->series[k] > report_only(k) || p->runs[k].title
                                  ? p->series_name[k]
                                  : p->name[k],
                              p->samples[k]);
    }
    if (by == REPORT_STEPS) c.caption.note = report_note_of_steps(p, NULL, &samples);
    if (by == REPORT_TIME) c.caption.note = chart->time_note;
    if (over == REPORT_BYTES) c.caption.note = REPORT_TRAFFIC_NOTE;
    if (ratio_of_ends(&c) <= 0) return TALLY_OK;
    add_means(p, &c, series, &arena, runs, steps);
    TALLY_TRY(tally_arena_check(&arena, "the means of %s", chart->title));
    for (size_t i = 0; i < c.count; i++)
        series[i].is_hidden |= p->hidden >> runs[i] & 1;
    if (p->hidden)
        c.caption.note = report_format(
            p, "Each method is shown at its largest number of hosts.%s%s",
            c.caption.note ? " " : "", c.caption.note ? c.caption.note : "");
    c.x.is_logarithmic = by != REPORT_STEPS && ratio_of_ends(&c) > 8;
    if (chart->target > 0)
        series[c.count++] = plot_guide(label_of_target(p, chart), NULL, &chart->target);
    return report_draw_chart(p, &c);
}
