/* series.h — a plot of lines, points, columns or contours over two axes. */

#ifndef TALLY_TOOLS_REPORT_PLOT_SERIES_H
#define TALLY_TOOLS_REPORT_PLOT_SERIES_H

#include "base/allocation.h"
#include "tools/report/plot/axis.h"

typedef struct plot_series {
    const char *name;          /* in the CSV; NULL: it is no data */
    const char *legend;        /* series may share an entry; NULL: none */
    const char *metric;        /* a second column of the CSV, in all series or none */
    const char *stroke_legend; /* what its stroke stands for, or NULL */
    plot_style style;
    size_t count;
    const double *x, *y;
    const double *z; /* of contours; the points are a grid in which x varies first */
    const double *min, *max,
        *runs;     /* if y is a mean: its range, and how many values it has */
    bool is_level; /* it is drawn as a horizontal line at y[0] */
    /* A hidden series is only in the CSV, and the summary of several is drawn instead. */
    bool is_hidden, is_summary;
} plot_series;

/* Collects the points of a series of means. */
typedef struct plot_mean {
    plot_series *series;
    double *x, *y, *min, *max, *runs; /* NULL if the arena has failed */
} plot_mean;

plot_mean plot_mean_open(plot_series *s, tally_arena *arena, size_t max_points);
void plot_mean_add(plot_mean *m, double x, double y);

/* Does nothing if no value has been added since the last point. */
void plot_mean_end_point(plot_mean *m);

typedef struct plot_chart {
    plot_caption caption;
    const char *name_column;
    plot_axis x, y;
    size_t count;
    const plot_series *series;
    bool has_range_columns; /* else the ranges have a CSV of their own */
    /* Of contours: */
    const char *z_column;
    size_t level_count;
    const double *levels;
} plot_chart;

/* A target or an ideal: the line through two points, or the horizontal at y[0] if x is NULL. */
plot_series plot_guide(const char *legend, const double *x, const double *y);

/* The CSV has every point.  The drawing skips those that its axes cannot hold, and keeps the
 * extremes of each pixel column of a long line.  It stays empty if no point is left. */
void plot_draw_chart(plot_figure *f, const plot_chart *chart);

#endif
