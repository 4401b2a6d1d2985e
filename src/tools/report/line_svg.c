/* line_svg.c — a line chart as SVG elements. */

#include "tools/report/line_svg.h"

#include "tools/report/plot.h"

#include <math.h>
#include <stdio.h>

enum { X_INTERVALS = 4, Y_INTERVALS = 5, BASELINE = 4 };

typedef struct tick {
    double value;
    char label[32];
} tick;

typedef struct ticks {
    tick at[Y_INTERVALS + 1];
    int count;
} ticks;

/* ---- axes ---- */

double line_axis_fraction(const line_axis *a, double value)
{
    return a->is_logarithmic ? log(value / a->min) / log(a->max / a->min)
                             : (value - a->min) / (a->max - a->min);
}

static tick tick_at(double value, line_unit unit)
{
    static const char *const bytes[] = {" B", " kB", " MB", " GB", " TB", " PB"};
    const char *suffix = unit == LINE_PERCENT ? "%" : "";
    tick t = {.value = value};

    if (unit == LINE_BYTES) {
        size_t k = 0;

        for (; value >= 1000 && k + 1 < sizeof bytes / sizeof *bytes; k++)
            value /= 1000;
        suffix = bytes[k];
    }
    snprintf(t.label, sizeof t.label, "%g%s", value, suffix);
    return t;
}

/* Round values, or powers of ten on a logarithmic axis that has two of them. */
static ticks ticks_of(const line_axis *a, int intervals)
{
    const bool powers = a->is_logarithmic && floor(log10(a->max)) > ceil(log10(a->min));
    const double min = powers ? log10(a->min) : a->min,
                 max = powers ? log10(a->max) : a->max;
    double step = powers ? (max - min) / intervals : plot_tick(max - min, intervals);
    ticks t = {0};

    if (powers || a->unit == LINE_COUNT) step = ceil(step);
    for (; t.count <= intervals; t.count++) {
        const double value = (ceil(min / step) + t.count) * step;

        if (value > max + 1e-9 * step) break;
        t.at[t.count] = tick_at(powers ? pow(10, value) : value, a->unit);
    }
    return t;
}

double line_axis_label_width(const line_axis *a)
{
    const ticks t = ticks_of(a, Y_INTERVALS);
    double width = 0;

    for (int i = 0; i < t.count; i++)
        width = fmax(width, (double)plot_width(t.at[i].label));
    return width;
}

/* ---- elements ---- */

static double pixel_x(const line_frame *f, double x)
{
    return f->left + (f->right - f->left) * fmax(line_axis_fraction(&f->x, x), 0);
}

static double pixel_y(const line_frame *f, double y)
{
    return f->bottom + (f->top - f->bottom) * fmin(line_axis_fraction(&f->y, y), 1);
}

static void add_text(tally_strbuf *svg, double x, double y, const char *anchor,
                     const char *color, const char *text)
{
    report_add(
        svg,
        "<text x=\"%.1f\" y=\"%.1f\" font-size=\"13\" text-anchor=\"%s\" fill=\"var(--%s)\">",
        x, y + BASELINE, anchor, color);
    report_add_escaped(svg, text);
    report_add(svg, "</text>\n");
}

static void add_segment(tally_strbuf *svg, double x, double y, double dx, double dy,
                        const char *color)
{
    report_add(svg, "<path d=\"M%.1f,%.1fl%.1f,%.1f\" stroke=\"var(--%s)\"/>\n", x, y,
               dx, dy, color);
}

/* A label is left out if it would touch the one before it or the edge. */
static void add_x_ticks(tally_strbuf *svg, const line_frame *f)
{
    const ticks t = ticks_of(&f->x, X_INTERVALS);
    double free_from = 0;

    for (int i = 0; i < t.count; i++) {
        const double x = pixel_x(f, t.at[i].value),
                     half = (double)plot_width(t.at[i].label) / 2;

        add_segment(svg, x, f->bottom, 0, 4, "axis");
        if (x - half < free_from || x + half > PLOT_WIDTH) continue;
        add_text(svg, x, f->bottom + 16, "middle", "ink", t.at[i].label);
        free_from = x + half + 2;
    }
}

void line_svg_axes(tally_strbuf *svg, const line_frame *f, const char *x_label)
{
    const ticks t = ticks_of(&f->y, Y_INTERVALS);

    for (int i = 0; i < t.count; i++) {
        const double y = pixel_y(f, t.at[i].value);

        add_segment(svg, f->left, y, f->right - f->left, 0, "grid");
        add_text(svg, f->left - 8, y, "end", "ink", t.at[i].label);
    }
    add_x_ticks(svg, f);
    add_segment(svg, f->left, f->top, 0, f->bottom - f->top, "axis");
    add_segment(svg, f->left, f->bottom, f->right - f->left, 0, "axis");
    add_text(svg, (f->left + f->right) / 2, f->bottom + 38, "middle", "ink", x_label);
}

void line_svg_series(tally_strbuf *svg, const line_frame *f, const line_series *s)
{
    static const char *const dashes[] = {"none", "9,7", "1,5"};
    const bool is_dot = s->count == 1;

    report_add(
        svg,
        "<path fill=\"none\" stroke=\"var(--c%zu)\" stroke-width=\"%s\" stroke-dasharray=\"%s\" "
        "stroke-linecap=\"round\" stroke-linejoin=\"round\" d=\"",
        s->color, is_dot ? "7" : "2.2", dashes[is_dot ? 0 : s->stroke]);
    for (size_t i = 0; i < s->count; i++) {
        const bool is_drawn = i > 0 && fmin(s->y[i - 1], s->y[i]) <= f->y.max;

        report_add(svg, "%c%.1f,%.1f", is_drawn ? 'L' : 'M', pixel_x(f, s->x[i]),
                   pixel_y(f, s->y[i]));
    }
    report_add(svg, "%s\"><title>", is_dot && s->y[0] <= f->y.max ? "h0" : "");
    report_add_escaped(svg, s->name);
    report_add(svg, "</title></path>\n");
}

void line_svg_label(tally_strbuf *svg, const line_frame *f, double fraction,
                    size_t color, const char *name)
{
    char variable[24];

    snprintf(variable, sizeof variable, "c%zu", color);
    add_text(svg, f->right + 9, f->bottom + (f->top - f->bottom) * fraction, "start",
             variable, name);
}
