/* line_svg.h — a line chart as SVG elements.  It needs no gnuplot, which pip cannot install. */

#ifndef TALLY_TOOLS_REPORT_LINE_SVG_H
#define TALLY_TOOLS_REPORT_LINE_SVG_H

#include "tools/report/text.h"

#include <stdbool.h>

typedef enum line_unit { LINE_NUMBER, LINE_COUNT, LINE_PERCENT, LINE_BYTES } line_unit;

typedef struct line_axis {
    double min, max; /* min < max, and positive if logarithmic */
    bool is_logarithmic;
    line_unit unit;
} line_axis;

typedef struct line_frame {
    line_axis x, y;
    double left, right, top, bottom; /* in pixels */
} line_frame;

typedef struct line_series {
    const char *name;
    size_t color;
    size_t stroke; /* 0 to 2: solid, dashed, dotted */
    size_t count;
    const double *x, *y;
} line_series;

/* The position of a value: 0 at the minimum, 1 at the maximum. */
double line_axis_fraction(const line_axis *a, double value);

/* The pixels that the widest tick label of a vertical axis takes. */
double line_axis_label_width(const line_axis *a);

void line_svg_axes(tally_strbuf *svg, const line_frame *f, const char *x_label);

/* A single point is a dot.  The line is interrupted where it is above the frame. */
void line_svg_series(tally_strbuf *svg, const line_frame *f, const line_series *s);

/* A name to the right of the frame, at a fraction of its height. */
void line_svg_label(tally_strbuf *svg, const line_frame *f, double fraction,
                    size_t color, const char *name);

#endif
