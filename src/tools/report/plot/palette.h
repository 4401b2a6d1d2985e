/* palette.h — the colors of all plots. */

#ifndef TALLY_TOOLS_REPORT_PLOT_PALETTE_H
#define TALLY_TOOLS_REPORT_PLOT_PALETTE_H

#include "tools/report/text.h"

#include <stddef.h>

enum {
    PLOT_ALLREDUCE,
    PLOT_VOTE,
    PLOT_ASYNC,
    PLOT_ADMM,
    PLOT_POWERSGD,
    PLOT_SPARSELOCO,
    PLOT_LOCAL_STEPS,
    PLOT_LAYERWISE,
    PLOT_COMPRESSED,
    PLOT_ONE_HOST,
    PLOT_PART,                    /* eight for the parts of a bar */
    PLOT_NEUTRAL = PLOT_PART + 8, /* what belongs to no strategy */
    PLOT_COLORS
};

/* Appends the declarations of the CSS variables --c0, --c1, ... */
void plot_palette_declare(tally_strbuf *css, bool is_dark);

/* The light color of a variable: "c3", "ink", "axis", "grid" or "ground". */
const char *plot_palette_find(const char *variable);

#endif
