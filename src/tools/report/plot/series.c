/* series.c — a plot of lines, points, columns or contours over two axes. */

#include "tools/report/plot/series.h"

#include <math.h>
#include <string.h>

enum { FRAME_HEIGHT = 240, MAX_LINE_POINTS = 500, MARKER_DISTANCE = 56 };

static bool holds(const plot_axis *a, double value)
{
    return a->is_logarithmic ? plot_value(value) > 0 : !isnan(plot_value(value));
}

static bool is_drawn(const plot_frame *f, const plot_series *s, size_t i)
{
    if (f->y.unit == PLOT_SHARE && fabs(s->y[i]) > 1e3) return false;
    return !s->is_hidden && (s->is_level || holds(&f->x, s->x[i])) &&
           holds(&f->y, s->y[i]);
}

/* ---- ranges ---- */

typedef struct range {
    double min, max;
} range;

static const range empty = {(double)INFINITY, -(double)INFINITY};

static void widen(range *r, double value)
{
    *r = (range){fmin(r->min, plot_value(value)), fmax(r->max, plot_value(value))};
}

static double highest(const plot_frame *f, const plot_series *s)
{
    range r = empty;

    for (size_t i = 0; i < s->count; i++)
        if (is_drawn(f, s, i)) widen(&r, s->y[i]);
    return r.max;
}

/* A series a million times above the others, as of a run that diverges, would flatten them. */
static double top_of(const plot_chart *c, const plot_frame *f)
{
    double top = -(double)INFINITY;

    for (;;) {
        double next = (double)INFINITY;

        for (size_t k = 0; k < c->count; k++) {
            const double y = highest(f, &c->series[k]);

            if (y > top) next = fmin(next, y);
        }
        if (isinf(next) || (top > 0 && next >= 1e6 * top)) return top;
        top = next;
    }
}

/* padding: the share of the range that stays free at each end. */
static void fit_axis(plot_axis *a, range r, double padding)
{
    if (a->category_count) {
        a->min = -0.5;
        a->max = (double)a->category_count - 0.5;
    }
    if (a->min < a->max) return;
    a->is_logarithmic |= a->may_be_logarithmic && r.min > 0 && r.max > 10 * r.min;
    if (a->is_logarithmic) {
        const double factor = fmax(pow(r.max / r.min, padding), 1.05);

        a->min = r.min / factor;
        a->max = r.max * factor;
        return;
    }
    if (a->includes_zero) widen(&r, 0);
    if (a->unit == PLOT_SHARE) /* at least half the error, so that noise stays small */
        widen(&r, fmax(r.max - fmin(plot_amount(1 - r.max) / 2, 0.05), 0));
    const double size = fmax(fabs(r.min), fabs(r.max));
    const double room = r.max - r.min > 1e-5 * size ? padding * (r.max - r.min)
                        : size > 0                  ? 0.05 * size
                                                    : 1;

    a->min = r.min >= 0 ? fmax(r.min - room, 0) : r.min - room;
    a->max =
        a->unit == PLOT_SHARE && r.max <= 1 ? fmin(r.max + room, 1.005) : r.max + room;
}

/* Returns false if there is nothing to draw. */
static bool fit_frame(plot_figure *to, const plot_chart *c, plot_frame *f)
{
    const double top = top_of(c, f);
    range x = empty, y = empty;
    bool is_cut = false, skips_zeros = false, skips_nan = false;

    for (const plot_series *s = c->series; s < c->series + c->count; s++) {
        for (size_t i = 0; i < s->count; i++) {
            if (!is_drawn(f, s, i)) continue;
            if (!s->is_level) widen(&x, s->x[i]);
            if (s->y[i] <= top) widen(&y, s->y[i]);
            if (s->y[i] <= top && s->min && holds(&f->y, s->min[i]))
                widen(&y, s->min[i]);
            if (s->y[i] <= top && s->max) widen(&y, s->max[i]);
            is_cut |= plot_value(s->y[i]) > top;
        }
        if (!s->count || s->is_hidden || !s->name || !isinf(highest(f, s))) continue;
        skips_zeros |=
            (!s->is_level && s->x[s->count - 1] <= 0) || s->y[s->count - 1] <= 0;
        skips_nan |= !isfinite(s->y[s->count - 1]);
    }
    if (!(x.min <= x.max && y.min <= y.max)) return false;
    if (is_cut)
        report_add(&to->remarks,
                   " Values far above those of the other runs are cut off.");
    if (skips_zeros)
        report_add(&to->remarks, " A series of zeros is not shown on a log scale.");
    if (skips_nan)
        report_add(&to->remarks, " A series without finite values is not shown.");
    fit_axis(&f->x, x, 0.02);
    fit_axis(&f->y, y, 0.05);
    f->left = plot_axis_width(&f->y);
    return true;
}

/* ---- series ---- */

static plot_point pixel_of(const plot_frame *f, const plot_series *s, size_t i)
{
    return (plot_point){plot_pixel_x(f, s->x[i]), plot_pixel_y(f, s->y[i])};
}

/* The points from `first` to `end` that share a pixel column of a long line, with their extremes. */
typedef struct column {
    size_t end, lowest, highest;
    range all; /* including the ranges of means */
} column;

static column column_at(const plot_frame *f, const plot_series *s, size_t first)
{
    const bool is_long =
        s->count > MAX_LINE_POINTS && s->style.stroke != PLOT_SMALL_POINTS;
    column c = {first, first, first, empty};

    for (size_t i = first; i < s->count; c.end = ++i) {
        if (!is_drawn(f, s, i)) continue;
        if (i > first && (!is_long || first == 0 || i + 1 == s->count ||
                          fabs(pixel_of(f, s, i).x - pixel_of(f, s, first).x) >= 1))
            break;
        if (s->y[i] < s->y[c.lowest]) c.lowest = i;
        if (s->y[i] > s->y[c.highest]) c.highest = i;
        if (s->min) widen(&c.all, s->min[i]);
        if (s->max) widen(&c.all, s->max[i]);
    }
    return c;
}

/* The line is interrupted where it is above the frame. */
static void add_line(plot_figure *to, const plot_frame *f, const plot_series *s)
{
    double previous = (double)NAN;

    plot_begin_path(to, s->style);
    for (size_t first = 0; first < s->count; first++) {
        if (!is_drawn(f, s, first)) continue;
        const column c = column_at(f, s, first);

        for (size_t i = first; i < c.end; i++) {
            if (i != c.lowest && i != c.highest) continue;
            const plot_point at = pixel_of(f, s, i);
            const bool continues =
                !isnan(previous) && fmin(previous, s->y[i]) <= f->y.max;

            if (s->style.stroke == PLOT_SMALL_POINTS)
                report_add(&to->elements, "M%.1f,%.1fh0.1", at.x, at.y);
            else
                report_add(&to->elements, "%c%.1f,%.1f", continues ? 'L' : 'M', at.x,
                           at.y);
            previous = s->y[i];
        }
        first = c.end - 1;
    }
    report_add(&to->elements, "\"/>\n");
}

/* A band around a curve or a level, and error bars at points. */
static void add_range(plot_figure *to, const plot_frame *f, const plot_series *s,
                      bool as_bars)
{
    double left = s->is_level ? f->left : (double)NAN;
    range before = {0};

    if (as_bars)
        plot_begin_path(to, (plot_style){s->style.color, 0, PLOT_CONTOURS});
    else
        report_add(&to->elements,
                   "<path fill=\"var(--c%zu)\" fill-opacity=\"0.18\" d=\"",
                   s->style.color);
    for (size_t i = 0; i < s->count; i++) {
        if (!is_drawn(f, s, i)) continue;
        const column c = column_at(f, s, i);
        const double x = s->is_level ? f->right : pixel_of(f, s, i).x;
        const range y = {plot_pixel_y(f, c.all.min), plot_pixel_y(f, c.all.max)};

        if (s->is_level) before = y;
        if (as_bars && y.min > y.max)
            report_add(&to->elements, "M%.1f,%.1fh8h-4V%.1fh-4h8", x - 4, y.min, y.max);
        else if (!as_bars && !isnan(left))
            report_add(&to->elements, "M%.1f,%.1fV%.1fL%.1f,%.1fV%.1fz", left,
                       before.min, before.max, x, y.max, y.min);
        left = x;
        before = y;
        i = c.end - 1;
    }
    report_add(&to->elements, "\"/>\n");
}

/* A line has markers at intervals, which begin elsewhere for each marker. */
static void add_markers(plot_figure *to, const plot_frame *f, const plot_series *s,
                        bool on_all)
{
    double next = f->left + (double)(s->style.marker * 23 % MARKER_DISTANCE);

    for (size_t i = 0; i < s->count; i++) {
        if (!is_drawn(f, s, i) || s->y[i] > f->y.max) continue;
        const plot_point at = pixel_of(f, s, i);

        if (!on_all && at.x < next && i + 1 < s->count) continue;
        plot_add_marker(to, s->style, at);
        next = at.x + MARKER_DISTANCE;
    }
}

/* The series share the space around each whole x. */
static void add_columns(plot_figure *to, const plot_frame *f, const plot_chart *c,
                        size_t k)
{
    const plot_series *s = &c->series[k];
    const double all = 0.84 * (f->right - f->left) / (f->x.max - f->x.min),
                 width = all / (double)c->count;

    for (size_t i = 0; i < s->count; i++) {
        if (!is_drawn(f, s, i)) continue;
        const plot_point at = pixel_of(f, s, i);

        plot_begin_box(to, s->style,
                       (plot_point){at.x - all / 2 + width * (double)k, at.y},
                       (plot_point){width, f->bottom - at.y});
        report_add(&to->elements, "/>\n");
    }
}

/* Marching squares: connects the points at which the level crosses the edges of a cell. */
static void add_crossings(plot_figure *to, const plot_frame *f, const plot_series *s,
                          const size_t corners[4], double level)
{
    for (size_t k = 0; k < 4; k++)
        if (!is_drawn(f, s, corners[k]) || isnan(plot_value(s->z[corners[k]]))) return;
    for (size_t k = 0, found = 0; k < 4; k++) {
        const size_t a = corners[k], b = corners[(k + 1) % 4];

        if ((s->z[a] < level) == (s->z[b] < level)) continue;
        const double t = (level - s->z[a]) / (s->z[b] - s->z[a]);
        const plot_point from = pixel_of(f, s, a), end = pixel_of(f, s, b);

        report_add(&to->elements, "%c%.1f,%.1f", found++ % 2 ? 'L' : 'M',
                   from.x + t * (end.x - from.x), from.y + t * (end.y - from.y));
    }
}

static void add_contours(plot_figure *to, const plot_frame *f, const plot_chart *c,
                         const plot_series *s)
{
    size_t width = 1;

    while (width < s->count && s->x[width] > s->x[width - 1])
        width++;
    plot_begin_path(to, s->style);
    for (size_t level = 0; level < c->level_count; level++)
        for (size_t i = 0; i + width + 1 < s->count; i++)
            if ((i + 1) % width)
                add_crossings(to, f, s, (size_t[]){i, i + 1, i + width + 1, i + width},
                              c->levels[level]);
    report_add(&to->elements, "\"/>\n");
}

static size_t count_drawn(const plot_frame *f, const plot_series *s)
{
    size_t n = 0;

    for (size_t i = 0; i < s->count; i++)
        n += is_drawn(f, s, i);
    return n;
}

static void add_series(plot_figure *to, const plot_frame *f, const plot_chart *c,
                       size_t k)
{
    const plot_series *s = &c->series[k];
    const plot_stroke stroke = s->style.stroke;
    const bool is_points =
        stroke == PLOT_POINTS || stroke == PLOT_CROSSES || count_drawn(f, s) == 1;

    if (s->min)
        add_range(to, f, s, !s->is_level && (is_points || stroke == PLOT_LINE_POINTS));
    report_add(&to->elements, "<g><title>");
    report_add_escaped(&to->elements, s->name     ? s->name
                                      : s->legend ? s->legend
                                                  : c->y.label);
    report_add(&to->elements, "</title>\n");
    if (s->is_level) {
        plot_begin_path(to, s->style);
        report_add(&to->elements, "M%.1f,%.1fH%.1f\"/>\n", f->left,
                   plot_pixel_y(f, s->y[0]), f->right);
    } else if (stroke == PLOT_BOXES) {
        add_columns(to, f, c, k);
    } else if (stroke == PLOT_CONTOURS) {
        add_contours(to, f, c, s);
    } else {
        if (!is_points) add_line(to, f, s);
        if (is_points || stroke == PLOT_LINE_POINTS || s->style.marker)
            add_markers(to, f, s, is_points || stroke == PLOT_LINE_POINTS);
    }
    report_add(&to->elements, "</g>\n");
}

/* ---- text ---- */

static const char *legend_of(const plot_series *s, bool of_stroke)
{
    return of_stroke ? s->stroke_legend : s->legend;
}

/* The entries for colors, or those for strokes, begin a row. */
static void add_legend(plot_figure *to, const plot_chart *c, bool of_stroke)
{
    to->legend_x = 0;
    for (const plot_series *s = c->series; s < c->series + c->count; s++) {
        const char *text = legend_of(s, of_stroke);
        plot_style style = s->style;
        bool is_new = text && s->count && !s->is_hidden;

        for (const plot_series *e = c->series; is_new && e < s; e++)
            is_new = e->is_hidden || !legend_of(e, of_stroke) ||
                     strcmp(legend_of(e, of_stroke), text) != 0;
        if (of_stroke)
            style = (plot_style){PLOT_NEUTRAL, 0, style.stroke};
        else if (s->stroke_legend)
            style.stroke = PLOT_SOLID;
        if (is_new) plot_add_legend(to, style, text);
    }
}

/* "vote, train/loss: from 2.3 at 20 to 0.12 at 60. " */
static void describe(tally_strbuf *text, const plot_series *s)
{
    report_add(text, "%s%s%s: ", s->name, s->metric ? ", " : "",
               s->metric ? s->metric : "");
    if (s->count > 1) report_add(text, "from %.4g at %.4g to ", s->y[0], s->x[0]);
    report_add(text, "%.4g at %.4g. ", s->y[s->count - 1], s->x[s->count - 1]);
}

static void add_cell(plot_figure *to, const plot_axis *a, double value, char end)
{
    if (a->category_count)
        plot_csv_text(to, a->categories[(size_t)value], end);
    else
        plot_csv_number(to, value, end);
}

/* The series of means with their ranges, or the others. */
static void tabulate(plot_figure *to, const plot_chart *c, bool of_means)
{
    bool has_header = false;
    const char end = c->z_column || of_means ? ',' : '\n';

    for (const plot_series *s = c->series; s < c->series + c->count; s++) {
        if (!s->name || !s->count ||
            (of_means ? s->is_hidden && !s->is_summary : s->is_summary))
            continue;
        if (!has_header) {
            plot_csv_text(to, of_means ? "series" : c->name_column, ',');
            if (s->metric) plot_csv_text(to, "metric", ',');
            plot_csv_text(to, c->x.column, ',');
            plot_csv_text(to, c->y.column, end);
            if (s->z) plot_csv_text(to, c->z_column, '\n');
            if (of_means && to->wants_csv) report_add(&to->csv, "min,max,runs\n");
        }
        has_header = true;
        for (size_t i = 0; to->wants_csv && i < s->count; i++) {
            plot_csv_text(to, s->name, ',');
            if (s->metric) plot_csv_text(to, s->metric, ',');
            add_cell(to, &c->x, s->x[i], ',');
            add_cell(to, &c->y, s->y[i], end);
            if (s->z) plot_csv_number(to, s->z[i], '\n');
            if (!of_means) continue;
            plot_csv_number(to, s->min ? s->min[i] : s->y[i], ',');
            plot_csv_number(to, s->min ? s->max[i] : s->y[i], ',');
            plot_csv_number(to, s->min ? s->runs[i] : 1, '\n');
        }
    }
}

/* The ranges of a chart without range columns go to a second CSV. */
static void add_text(plot_figure *to, const plot_chart *c)
{
    plot_figure ranges = {.wants_csv = to->wants_csv};
    double runs = 0;

    report_add(&to->description, "%s against %s. ", c->y.label, c->x.label);
    for (const plot_series *s = c->series; s < c->series + c->count; s++) {
        if (s->name && s->count && !s->z && !s->is_hidden)
            describe(&to->description, s);
        for (size_t i = 0; s->runs && i < s->count; i++)
            runs = fmax(runs, s->runs[i]);
    }
    tabulate(to, c, c->has_range_columns);
    if (runs < 2) return;
    report_add(&to->remarks, " Mean and range of up to %.0f runs.", runs);
    if (!c->has_range_columns) tabulate(&ranges, c, true);
    to->ranges = ranges.csv;
}

plot_series plot_guide(const char *legend, const double *x, const double *y)
{
    const plot_style style = {PLOT_NEUTRAL, 0, PLOT_GUIDE};

    return (plot_series){.legend = legend,
                         .style = style,
                         .count = x ? 2 : 1,
                         .x = x,
                         .y = y,
                         .is_level = !x};
}

void plot_draw_chart(plot_figure *f, const plot_chart *chart)
{
    plot_frame frame = {chart->x, chart->y, .right = PLOT_WIDTH - 24, .top = 10,
                        .bottom = 10 + FRAME_HEIGHT};

    f->caption = chart->caption;
    if (!fit_frame(f, chart, &frame)) return;
    plot_add_y_axis(f, &frame);
    plot_add_x_axis(f, &frame, false);
    for (size_t k = 0; k < chart->count; k++)
        if (count_drawn(&frame, &chart->series[k])) add_series(f, &frame, chart, k);
    add_legend(f, chart, false);
    add_legend(f, chart, true);
    add_text(f, chart);
}
