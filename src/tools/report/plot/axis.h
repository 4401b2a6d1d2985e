/* axis.h — the scale and the ticks of an axis. */

#ifndef TALLY_TOOLS_REPORT_PLOT_AXIS_H
#define TALLY_TOOLS_REPORT_PLOT_AXIS_H

#include "tools/report/plot/figure.h"

/* PLOT_SHARE: values from 0 to 1, with labels in percent. */
typedef enum plot_unit { PLOT_NUMBER, PLOT_COUNT, PLOT_SHARE, PLOT_BYTES } plot_unit;

typedef struct plot_axis {
    const char *label;
    const char *column; /* of the CSV */
    plot_unit unit;
    bool is_logarithmic;
    bool may_be_logarithmic; /* if its values are positive, and differ tenfold */
    bool includes_zero;      /* unless it is logarithmic */
    double min, max;         /* both 0: those of the data */
    size_t category_count;   /* the values 0, 1, ... have names */
    const char *const *categories;
    size_t tick_count;   /* 0: round values */
    const double *ticks; /* ascending */
} plot_axis;

/* The axes, with min < max, and where they are in pixels. */
typedef struct plot_frame {
    plot_axis x, y;
    double left, right, top, bottom;
} plot_frame;

/* A value outside of the frame is moved to its edge. */
double plot_pixel_x(const plot_frame *f, double x);
double plot_pixel_y(const plot_frame *f, double y);

/* The pixels that the labels of a vertical axis take. */
double plot_axis_width(const plot_axis *a);

/* The horizontal axis ends the figure so far. */
void plot_add_x_axis(plot_figure *to, const plot_frame *f, bool has_grid);
void plot_add_y_axis(plot_figure *to, const plot_frame *f);

#endif
