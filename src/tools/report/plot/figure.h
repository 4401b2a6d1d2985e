/* figure.h — a plot as SVG elements with its data as CSV, for a page and for files of its own.
 *
 * The elements name their colors as CSS variables, which a page defines for light and dark screens.
 * A standalone file has the same elements with the light colors, under a title. */

#ifndef TALLY_TOOLS_REPORT_PLOT_FIGURE_H
#define TALLY_TOOLS_REPORT_PLOT_FIGURE_H

#include "tools/report/plot/palette.h"

enum { PLOT_WIDTH = 480, PLOT_MARGIN = 8, PLOT_LINE_HEIGHT = 18 }; /* pixels */

/* Markers tell series apart without their colors, as in print.  0 is none on a line, and a disk
 * as a point.  The shapes repeat after PLOT_MARKERS. */
enum { PLOT_HOLLOW_CIRCLE = 5, PLOT_MARKERS = 10 };

typedef enum plot_stroke {
    PLOT_SOLID,
    PLOT_DASHED,
    PLOT_CROSSES,
    PLOT_DOTTED,
    PLOT_POINTS,
    PLOT_SMALL_POINTS,
    PLOT_LINE_POINTS,
    PLOT_BOXES,
    PLOT_GUIDE, /* a target or an ideal */
    PLOT_CONTOURS
} plot_stroke;

typedef struct plot_style {
    size_t color, marker;
    plot_stroke stroke;
    size_t shade; /* tells apart the series of one color; 0 is opaque */
} plot_style;

typedef struct plot_caption {
    const char *name; /* of its files, which keep only its letters and digits */
    const char *title;
    const char *note; /* under the plot, or NULL */
} plot_caption;

/* A zeroed struct with a caption is empty. */
typedef struct plot_figure {
    plot_caption caption;
    bool wants_csv;
    tally_strbuf elements, csv;
    tally_strbuf ranges;      /* a second CSV, of means with their ranges */
    tally_strbuf description; /* for screen readers */
    tally_strbuf remarks;     /* what the drawing adds to the note */
    double height;
    double legend_x; /* where the last entry ends; 0: there is none */
} plot_figure;

/* Returns TALLY_MEMORY if anything could not be added. */
tally_status plot_figure_status(const plot_figure *f);
void plot_figure_close(plot_figure *f);

#define SCOPED_FIGURE __attribute__((cleanup(plot_figure_close))) plot_figure

/* The note and the remarks. */
void plot_figure_note(const plot_figure *f, tally_strbuf *note);

/* An element for a page, in which `number` is unique; a complete file. */
void plot_figure_embed(const plot_figure *f, int number, tally_strbuf *svg);
void plot_figure_standalone(const plot_figure *f, tally_strbuf *svg);

/* ---- drawing ---- */

/* NAN if x is not finite or beyond 1e100, which no axis can hold; 0 below 1e-100. */
double plot_value(double x);

/* The same for what cannot be negative: 0 in place of NAN and of negative values. */
double plot_amount(double x);

/* Pixels of UTF-8 text, estimated for the widest of the usual fonts. */
double plot_text_width(const char *text);

typedef struct plot_point {
    double x, y;
} plot_point;

/* Text that is centered on at.y.  It loses its middle if it is wider than max_width. */
void plot_add_text(plot_figure *f, plot_point at, const char *anchor, double max_width,
                   const char *text);

/* color: "axis" or "grid". */
void plot_add_segment(plot_figure *f, plot_point from, plot_point to,
                      const char *color);

/* A path up to its attribute d, which the caller completes. */
void plot_begin_path(plot_figure *f, plot_style style);
void plot_add_marker(plot_figure *f, plot_style style, plot_point at);

/* Begins a rectangle, which the caller ends with "/>" or with its children. */
void plot_begin_box(plot_figure *f, plot_style style, plot_point corner,
                    plot_point size);

/* Appends an entry to the legend below f->height, which grows. */
void plot_add_legend(plot_figure *f, plot_style style, const char *text);

/* A cell of the CSV, followed by `end`: a comma or a newline. */
void plot_csv_text(plot_figure *f, const char *text, char end);
void plot_csv_number(plot_figure *f, double x, char end);

#endif
