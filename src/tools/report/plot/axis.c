/* axis.c — the scale and the ticks of an axis. */

#include "tools/report/plot/axis.h"

#include <math.h>
#include <stdio.h>

enum { INTERVALS = 6, MAX_TICKS = 64 };

typedef struct ticks {
    struct {
        double value;
        char label[64];
    } at[MAX_TICKS];

    int count;
} ticks;

static double fraction_of(const plot_axis *a, double value)
{
    const double fraction = a->is_logarithmic
                                ? log(value / a->min) / log(a->max / a->min)
                                : (value - a->min) / (a->max - a->min);

    return fmin(fmax(fraction, 0), 1);
}

double plot_pixel_x(const plot_frame *f, double x)
{
    return f->left + (f->right - f->left) * fraction_of(&f->x, x);
}

double plot_pixel_y(const plot_frame *f, double y)
{
    return f->bottom + (f->top - f->bottom) * fraction_of(&f->y, y);
}

/* ---- ticks ---- */

/* Skips a value outside of the axis. */
static void add_tick(ticks *t, const plot_axis *a, double value)
{
    static const char *const bytes[] = {" B", " kB", " MB", " GB", " TB", " PB"};
    const double slack = 1e-9 * (a->is_logarithmic ? value : a->max - a->min);
    double shown = (a->unit == PLOT_SHARE ? 100 : 1) * value + 0.0; /* not -0 */
    size_t k = 0;

    if (value < a->min - slack || value > a->max + slack || t->count == MAX_TICKS)
        return;
    for (;
         a->unit == PLOT_BYTES && shown >= 1000 && k + 1 < sizeof bytes / sizeof *bytes;
         k++)
        shown /= 1000;
    t->at[t->count].value = value;
    if (a->category_count)
        snprintf(t->at[t->count++].label, sizeof t->at->label, "%s",
                 a->categories[(size_t)value]);
    else
        snprintf(t->at[t->count++].label, sizeof t->at->label, "%.*g%s",
                 a->unit == PLOT_COUNT ? 9 : 6, shown,
                 a->unit == PLOT_BYTES ? bytes[k] : "");
}

static void add_linear_ticks(ticks *t, const plot_axis *a)
{
    const double least = (a->max - a->min) / INTERVALS,
                 unit = pow(10, floor(log10(least)));
    double step = unit * (least <= unit       ? 1
                          : least <= 2 * unit ? 2
                          : least <= 5 * unit ? 5
                                              : 10);

    if (a->unit == PLOT_COUNT) step = ceil(step);
    for (int i = 0; i <= INTERVALS + 1; i++)
        add_tick(t, a, (floor(a->min / step) + i) * step);
}

/* Powers of 2 for counts, otherwise of 10, with 2 and 5 between them if they are few. */
static void add_logarithmic_ticks(ticks *t, const plot_axis *a)
{
    const double base = a->unit == PLOT_COUNT ? 2 : 10, first = log(a->min) / log(base),
                 last = log(a->max) / log(base);
    const int step = (int)ceil((last - first) / (INTERVALS + 2));

    for (int e = step * (int)floor(first / step); e <= last + 1; e += step) {
        add_tick(t, a, pow(base, e));
        if (a->unit == PLOT_COUNT || last - first > (a->unit == PLOT_BYTES ? 1.9 : 2.7))
            continue;
        add_tick(t, a, 2 * pow(base, e));
        add_tick(t, a, 5 * pow(base, e));
    }
}

static ticks ticks_of(const plot_axis *a)
{
    ticks t = {0};

    for (size_t i = 0; i < a->category_count; i++)
        add_tick(&t, a, (double)i);
    if (a->category_count) return t;
    for (size_t i = 0; i < a->tick_count; i++)
        add_tick(&t, a, a->ticks[i]);
    if (a->tick_count) return t;
    if (a->is_logarithmic) add_logarithmic_ticks(&t, a);
    if (t.count >= 2) return t;
    t.count = 0;
    add_linear_ticks(&t, a);
    return t;
}

/* ---- elements ---- */

double plot_axis_width(const plot_axis *a)
{
    const ticks t = ticks_of(a);
    double width = 0;

    for (int i = 0; i < t.count; i++)
        width = fmax(width, plot_text_width(t.at[i].label));
    return PLOT_MARGIN + PLOT_LINE_HEIGHT + width + 10;
}

static void add_label(plot_figure *to, const plot_axis *a, plot_point at,
                      double max_width)
{
    TALLY_SCOPED_STRBUF label = {0};

    report_add(&label, "%s%s%s", a->label, a->unit == PLOT_SHARE ? " (%)" : "",
               a->is_logarithmic ? ", log scale" : "");
    plot_add_text(to, at, "middle", max_width, tally_strbuf_text(&label).at);
    to->elements.failed |= label.failed;
}

/* A tick's label is left out if it would touch the one before it or the edge. */
void plot_add_x_axis(plot_figure *to, const plot_frame *f, bool has_grid)
{
    const ticks t = ticks_of(&f->x);
    const double max_width =
        f->x.category_count ? fmax((f->right - f->left) / t.count - 6, 48) : PLOT_WIDTH;
    const double label_half = fmin(plot_text_width(f->x.label) / 2 + PLOT_MARGIN,
                                   PLOT_WIDTH / 2.0),
                 center = fmin(fmax((f->left + f->right) / 2, label_half),
                               PLOT_WIDTH - label_half);
    double free_from = 0;

    for (int i = 0; i < t.count; i++) {
        const double x = plot_pixel_x(f, t.at[i].value),
                     half = fmin(plot_text_width(t.at[i].label), max_width) / 2;

        if (has_grid)
            plot_add_segment(to, (plot_point){x, f->top}, (plot_point){x, f->bottom},
                             "grid");
        plot_add_segment(to, (plot_point){x, f->bottom}, (plot_point){x, f->bottom + 4},
                         "axis");
        if (x - half < free_from || x + half > PLOT_WIDTH) continue;
        plot_add_text(to, (plot_point){x, f->bottom + 15}, "middle", max_width,
                      t.at[i].label);
        free_from = x + half + 6;
    }
    plot_add_segment(to, (plot_point){f->left, f->bottom},
                     (plot_point){f->right, f->bottom}, "axis");
    add_label(to, &f->x, (plot_point){center, f->bottom + 34},
              2 * fmin(center, PLOT_WIDTH - center));
    to->height = f->bottom + 50;
}

void plot_add_y_axis(plot_figure *to, const plot_frame *f)
{
    const ticks t = ticks_of(&f->y);

    for (int i = 0; i < t.count; i++) {
        const double y = plot_pixel_y(f, t.at[i].value);

        plot_add_segment(to, (plot_point){f->left, y}, (plot_point){f->right, y},
                         "grid");
        plot_add_text(to, (plot_point){f->left - 6, y}, "end", PLOT_WIDTH,
                      t.at[i].label);
    }
    plot_add_segment(to, (plot_point){f->left, f->top},
                     (plot_point){f->left, f->bottom}, "axis");
    report_add(&to->elements, "<g transform=\"rotate(-90)\">\n");
    add_label(to, &f->y, (plot_point){-(f->top + f->bottom) / 2, PLOT_MARGIN + 6},
              f->bottom + f->top);
    report_add(&to->elements, "</g>\n");
}
