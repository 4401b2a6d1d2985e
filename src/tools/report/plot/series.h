/* series.h — a plot of lines, points, columns or contours over two axes. */

#ifndef TALLY_TOOLS_REPORT_PLOT_SERIES_H
#define TALLY_TOOLS_REPORT_PLOT_SERIES_H

#include "tools/report/plot/axis.h"

typedef struct plot_series {
    const char *name;          /* in the CSV; NULL: it is no data */
    const char *legend;        /* series may share an entry; NULL: none */
    const char *metric;        /* a second column of the CSV, in all series or none */
    const char *stroke_legend; /* what its stroke stands for, or NULL */
    plot_style style;
    size_t count;
    const double *x, *y; /* x is NULL for a horizontal line at y[0] */
    const double *z; /* of contours; the points are a grid in which x varies first */
} plot_series;

typedef struct plot_chart {
    plot_caption caption;
    const char *name_column;
    plot_axis x, y;
    size_t count;
    const plot_series *series;
    /* Of contours: */
    const char *z_column;
    size_t level_count;
    const double *levels;
} plot_chart;

/* A target or an ideal: the line through two points, or the horizontal at y[0] if x is NULL. */
plot_series plot_guide(const char *legend, const double *x, const double *y);

/* The CSV has every point.  The drawing skips those that its axes cannot hold, and thins long
 * lines.  It stays empty if no point is left. */
void plot_draw_chart(plot_figure *f, const plot_chart *chart);

#endif
