/* lines.c — metrics over steps, seconds and bytes, several runs in one picture.
 *
 * A colour is a run, a stroke (solid, dashed, dotted) a metric.  Names stand at the
 * ends of the lines, moved apart where the ends lie together. */

#include "base/scalar.h"
#include "tools/report/line_svg.h"
#include "tools/report/page.h"

#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum {
    POINTS_MOST = 500,
    HEIGHT = 270,
    CURVES_MOST = REPORT_RUNS_MOST * CHART_METRICS_MOST
};

typedef enum axis { BY_STEP, BY_SECONDS, BY_BYTES, BY_RANK_0_BYTES } axis;

static const struct {
    const char *metric, *over, *label;
    line_unit unit;
} axes[] = {
    {NULL,                  "steps",      "steps",                   LINE_COUNT },
    {"train/seconds",       "time",       "training time (s)",       LINE_NUMBER},
    {REPORT_ALL_BYTES,      "bytes sent", "bytes sent by all ranks", LINE_BYTES },
    {"exchange/bytes_sent", "bytes sent", "bytes sent by rank 0",    LINE_BYTES },
};

/* What a metric is called in a picture that says "loss" already. */
static const char *metric_word(const report_chart *chart, size_t m)
{
    static const char *const splits[] = {"train", "validate", "test"};
    const char *name = chart->metrics[m] ? chart->metrics[m] : "";

    if (chart->metrics[1] && strstr(name, "/subset_")) return "subset";
    for (size_t i = 0; i < 3 && chart->metrics[1]; i++)
        if (strncmp(name, splits[i], strlen(splits[i])) == 0) return splits[i];
    return name;
}

typedef struct curve {
    size_t run, metric;
    size_t count; /* at least 1 */
    double *x, *y;
} curve;

typedef struct panel {
    const report_page *page;
    const report_chart *chart;
    axis by;
    curve curves[CURVES_MOST];
    size_t count;
    double x[2], y[2]; /* what the axes span */
    bool log_x, log_y;
    bool dropped; /* curves without a place among logarithms */
    bool cut;     /* values above the picture */
} panel;

/* ---- points ---- */

static bool x_of(const report_run *r, axis by, size_t row, double *x)
{
    if (by == BY_STEP) {
        *x = (double)r->steps[row];
        return true;
    }
    return report_column_at(report_run_column(r, axes[by].metric), row, x);
}

static tally_status add_curve(panel *p, tally_arena *arena, size_t run, size_t metric)
{
    const report_run *r = &p->page->runs[run];
    const report_column *c = report_run_curve(r, p->chart->metrics[metric]);
    curve *k = &p->curves[p->count];

    if (!c || !c->count) return TALLY_OK;
    *k = (curve){.run = run, .metric = metric};
    k->x = tally_arena_allocate(arena, POINTS_MOST + 1, sizeof *k->x);
    k->y = tally_arena_allocate(arena, POINTS_MOST + 1, sizeof *k->y);
    TALLY_TRY(tally_arena_check(arena, "%zu points", c->count));
    size_t stride = tally_divide_up(c->count, POINTS_MOST);
    for (size_t i = 0; i < c->count; i++) {
        if (i % stride && i + 1 < c->count) continue;
        double x, y = plot_value(c->value[i]);

        if (isnan(y) || !x_of(r, p->by, c->row[i], &x) || isnan(plot_value(x)))
            continue;
        if (p->chart->share && !(y >= 0 && y <= 1)) continue; /* is none */
        k->x[k->count] = plot_value(x);
        k->y[k->count++] = (p->chart->share ? 100 : 1) * y;
    }
    if (k->count) p->count++;
    return TALLY_OK;
}

/* ---- what the axes span ---- */

static void widen(double span[2], double x)
{
    span[0] = fmin(span[0], x);
    span[1] = fmax(span[1], x);
}

/* Runs that sent ten times as much as others leave those in a corner: then logarithms.
 * One rank sends nothing, and has no place among logarithms. */
static bool ends_differ(const panel *p)
{
    double ends[2] = {(double)INFINITY, 0};

    for (size_t k = 0; k < p->count; k++) {
        const curve *c = &p->curves[k];

        if (c->x[c->count - 1] > 0) widen(ends, c->x[c->count - 1]);
    }
    return ends[1] > 8 * ends[0];
}

static void drop_zeros(panel *p)
{
    size_t left = 0;

    for (size_t k = 0; k < p->count; k++) {
        curve *c = &p->curves[k];
        size_t kept = 0;

        for (size_t i = 0; i < c->count; i++) {
            if (c->x[i] <= 0) continue;
            c->x[kept] = c->x[i];
            c->y[kept++] = c->y[i];
        }
        c->count = kept;
        if (kept) p->curves[left++] = *c;
    }
    p->dropped = left < p->count;
    p->count = left;
}

static double highest(const curve *c)
{
    double most = -(double)INFINITY;

    for (size_t i = 0; i < c->count; i++)
        most = fmax(most, c->y[i]);
    return most;
}

/* What a picture has room for: a run that diverges leaves it, rather than press the
 * others together. */
static double top_of(const panel *p)
{
    double top = (double)INFINITY, above = (double)INFINITY;

    for (size_t k = 0; k < p->count; k++)
        top = fmin(top, highest(&p->curves[k]));
    do {
        if (isfinite(above)) top = above;
        above = (double)INFINITY;
        for (size_t k = 0; k < p->count; k++)
            if (highest(&p->curves[k]) > top)
                above = fmin(above, highest(&p->curves[k]));
    } while (isfinite(above) && (top <= 0 || above < 1e6 * top));
    return top;
}

static void measure(panel *p)
{
    p->x[0] = p->y[0] = (double)INFINITY;
    p->x[1] = p->y[1] = -(double)INFINITY;
    p->log_x = p->by != BY_STEP && ends_differ(p);
    if (p->log_x) drop_zeros(p);
    double top = top_of(p);
    for (size_t k = 0; k < p->count; k++)
        for (size_t i = 0; i < p->curves[k].count; i++) {
            widen(p->x, p->curves[k].x[i]);
            if (p->curves[k].y[i] <= top)
                widen(p->y, p->curves[k].y[i]);
            else
                p->cut = true;
        }
    p->log_y = !p->chart->share && p->y[0] > 0 && p->y[1] > 30 * p->y[0];
    if (!p->log_x) p->x[0] = 0;
    double room = p->log_y ? 0 : 0.05 * (p->y[1] - p->y[0]);
    if (p->y[1] - p->y[0] <= 1e-5 * fabs(p->y[0])) /* numbers beside it look alike */
        room = fmax(0.05 * fabs(p->y[0]), 1e-9);
    if (p->log_y) {
        p->y[0] /= 1.3;
        p->y[1] *= 1.3;
    }
    p->y[0] -= room;
    p->y[1] += room;
    if (p->chart->share) p->y[1] = fmin(p->y[1], 100);
}

/* ---- names at the ends of lines ---- */

typedef struct name {
    size_t curve;
    double at; /* 0 at the foot of the picture, 1 at its top */
} name;

static int by_height(const void *a, const void *b)
{
    const name *x = a, *y = b;

    return (x->at > y->at) - (x->at < y->at);
}

/* A line's height apart, from the foot up; then down again from the top. */
static void move_apart(name *names, size_t n)
{
    const double line = 15.0 / (0.75 * HEIGHT);

    qsort(names, n, sizeof *names, by_height);
    for (size_t i = 1; i < n; i++)
        names[i].at = fmax(names[i].at, names[i - 1].at + line);
    if (n > 0) names[n - 1].at = fmin(names[n - 1].at, 1);
    for (size_t i = n; i-- > 1;)
        names[i - 1].at = fmin(names[i - 1].at, names[i].at - line);
}

static bool is_named(const panel *p, size_t k)
{
    if (p->page->count == 1) return p->chart->metrics[1] != NULL;
    if (p->page->count > PLOT_RUNS) return false; /* too many: colours.c says whose */
    /* A run's first curve stands for it. */
    return k == 0 || p->curves[k - 1].run != p->curves[k].run;
}

static const char *name_of(const panel *p, const curve *c)
{
    return p->page->count == 1 ? metric_word(p->chart, c->metric)
                               : p->page->label[c->run];
}

static void add_names(const panel *p, const line_frame *f, tally_strbuf *svg)
{
    name names[CURVES_MOST];
    size_t n = 0;

    for (size_t k = 0; k < p->count; k++) {
        const double last = p->curves[k].y[p->curves[k].count - 1];

        if (is_named(p, k))
            names[n++] = (name){k, fmin(line_axis_fraction(&f->y, last), 1)};
    }
    move_apart(names, n);
    for (size_t i = 0; i < n; i++) {
        const curve *k = &p->curves[names[i].curve];

        line_svg_label(svg, f, names[i].at, p->page->colour[k->run], name_of(p, k));
    }
}

/* ---- the chart ---- */

/* Where the names begin, 0..1 of the width. */
static double right_margin(const panel *p)
{
    size_t longest = 0;

    for (size_t k = 0; k < p->count; k++) {
        const char *word = name_of(p, &p->curves[k]);

        if (is_named(p, k) && plot_width(word) > longest) longest = plot_width(word);
    }
    return 0.96 - (double)longest / PLOT_WIDTH;
}

static line_frame frame_of(const panel *p)
{
    const line_axis x = {p->x[0], p->x[1], p->log_x, axes[p->by].unit};
    const line_axis y = {p->y[0], p->y[1], p->log_y,
                         p->chart->share ? LINE_PERCENT : LINE_NUMBER};

    return (line_frame){.x = x,
                        .y = y,
                        .left = fmax(0.13 * PLOT_WIDTH, 20 + line_axis_label_width(&y)),
                        .right = right_margin(p) * PLOT_WIDTH,
                        .top = 0.05 * HEIGHT,
                        .bottom = 0.8 * HEIGHT};
}

/* Seconds of a virtual clock are called so. */
static const char *label_of(const panel *p)
{
    size_t simulated = 0;

    for (size_t k = 0; k < p->page->count; k++)
        simulated += report_is_simulated(&p->page->runs[k]);
    if (p->by != BY_SECONDS || simulated == 0) return axes[p->by].label;
    return simulated == p->page->count ? "simulated seconds"
                                       : "seconds, some simulated";
}

static void add_elements(const panel *p, tally_strbuf *svg)
{
    const line_frame f = frame_of(p);
    char label[64];

    snprintf(label, sizeof label, "%s%s", label_of(p),
             p->log_x ? " (logarithmic)" : "");
    line_svg_axes(svg, &f, label);
    for (size_t k = 0; k < p->count; k++) {
        const curve *c = &p->curves[k];

        line_svg_series(svg, &f,
                        &(line_series){p->page->label[c->run], p->page->colour[c->run],
                                       tally_min(c->metric, 2), c->count, c->x, c->y});
    }
    add_names(p, &f, svg);
}

/* "vote, train/loss: 2.3 at 20, 0.12 at 60. " */
static void describe(const panel *p, tally_strbuf *text)
{
    for (size_t k = 0; k < p->count; k++) {
        const curve *c = &p->curves[k];

        report_add(text, "%s, %s: ", p->page->label[c->run],
                   p->chart->metrics[c->metric]);
        if (c->count > 1) report_add(text, "from %.4g at %.4g ", c->y[0], c->x[0]);
        report_add(text, "to %.4g at %.4g%s. ", c->y[c->count - 1], c->x[c->count - 1],
                   axes[p->by].unit == LINE_BYTES ? " bytes" : "");
    }
}

static tally_status draw(report_page *page, panel *p)
{
    char title[128], note[192];
    report_plot plot = {.height = HEIGHT, .title = title};

    snprintf(title, sizeof title, "%s against %s", p->chart->title, axes[p->by].over);
    describe(p, &plot.description);
    snprintf(note, sizeof note, "%s%s",
             p->dropped ? "Runs that sent nothing are left out. " : "",
             p->cut
                 ? "Values far above those of the other runs appear only in the tables."
                 : "");
    add_elements(p, &plot.elements);
    return report_draw(page, &plot, title, note);
}

static tally_status draw_panel(report_page *page, const report_chart *chart, axis by)
{
    TALLY_SCOPED_ARENA arena = {0};
    panel p = {.page = page, .chart = chart, .by = by};

    for (size_t run = 0; run < page->count; run++)
        for (size_t m = 0; m < CHART_METRICS_MOST && chart->metrics[m]; m++)
            TALLY_TRY(add_curve(&p, &arena, run, m));
    measure(&p);
    bool has_width = p.count && p.x[1] > 0 && p.x[1] > p.x[0];
    return has_width ? draw(page, &p) : TALLY_OK;
}

tally_status report_draw_lines(report_page *page, const report_chart *chart)
{
    /* The curves of a benchmark have no run folder, and no totals. */
    const axis drawn[] = {BY_STEP, BY_SECONDS,
                          page->count && !page->runs->path ? BY_RANK_0_BYTES
                                                           : BY_BYTES};
    const size_t count = chart->by_step_alone ? 1 : sizeof drawn / sizeof *drawn;

    if (page->sheet.style != REPORT_HTML) return TALLY_OK;
    for (size_t i = 0; i < count; i++)
        TALLY_TRY(draw_panel(page, chart, drawn[i]));
    return TALLY_OK;
}
