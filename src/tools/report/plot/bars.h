/* bars.h — a plot of horizontal stacked bars. */

#ifndef TALLY_TOOLS_REPORT_PLOT_BARS_H
#define TALLY_TOOLS_REPORT_PLOT_BARS_H

#include "tools/report/plot/figure.h"

typedef struct plot_bars {
    plot_caption caption;
    const char *axis; /* "milliseconds per step" */
    /* The header of the CSV.  part_column is NULL if a bar has one part. */
    const char *row_column, *part_column, *value_column;
    size_t rows, parts;
    const char *const *labels; /* of the rows */
    const char *const *names;  /* of the parts, if they have a column */
    const size_t *colors;      /* of the parts; without their column, of the rows */
    const double *value;       /* value[row * parts + part]; NAN: not measured */
    const double *ends;        /* the number after each bar; NULL: its length */
    const double *min,
        *max; /* of bars with one part that sum up several runs; max is NULL otherwise */
    /* A second line of each label, or "", which is not in the CSV; NULL: none. */
    const char *const *sublabels;
} plot_bars;

/* The drawing stays empty without rows. */
void plot_draw_bars(plot_figure *f, const plot_bars *b);

#endif
