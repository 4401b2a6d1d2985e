/* plot.h — pictures: gnuplot draws, and the page's colours and words are put in. */

#ifndef TALLY_CLI_REPORT_PLOT_H
#define TALLY_CLI_REPORT_PLOT_H

#include "tools/report/text.h"

#include <stddef.h>

enum {
    PLOT_WIDTH = 380,
    PLOT_DIGIT = 8 /* the width of one in the widest of usual fonts, about */
};

/* Colours of the style sheet, --c0 to --c17: eight of runs, ... */
enum {
    PLOT_RUN = 0,
    PLOT_RUNS = 8,  /* so many; then they come again */
    PLOT_PART = 8,  /* ... eight of parts of a step, ... */
    PLOT_LINK = 16, /* ... two of links */
    PLOT_COLOURS = 18
};

typedef struct report_plot {
    int number;               /* of the picture in the page, from 1 */
    const char *title;        /* what is shown */
    const char *const *words; /* of the script's "@0@", "@1@", ...: see below */
    int height;               /* PLOT_WIDTH is the width */
    tally_strbuf script;      /* owned: how gnuplot draws it, but for the head */
    tally_strbuf elements;    /* owned: finished SVG, in place of a script */
    tally_strbuf description; /* owned: what there is to see, for those who do not */
} report_plot;

/* Nothing that a run folder says enters a script but numbers: words stand there as @0@,
 * and colours as plot_colour says, and are put in afterwards.
 *
 * Appends an SVG element to *svg, and closes the texts of p.  Returns TALLY_UNSUPPORTED
 * when there is no gnuplot, TALLY_FILE when it fails, TALLY_MEMORY. */
tally_status report_plot_draw(report_plot *p, tally_strbuf *svg);

/* Draws nothing: whether gnuplot is there and works.  Returns what drawing returns. */
tally_status report_plot_try(void);

/* x, as an axis can hold it: not a number when that is none, or beyond 1e100; 0 below
 * 1e-100. */
double plot_value(double x);

/* The same of what is counted or measured, so that it cannot be negative: 0 for what is
 * no such number. */
double plot_amount(double x);

/* The width of a word of UTF-8 in a picture, about. */
size_t plot_width(const char *word);

/* Where the last `most` characters of a word of UTF-8 begin. */
const char *plot_tail(const char *word, size_t most);

/* "#010110": what stands for colour i, i < PLOT_COLOURS. */
const char *plot_colour(size_t i);

/* A round distance of ticks, so that at most `most` of them are in a range. */
double plot_tick(double range, int most);

#endif
