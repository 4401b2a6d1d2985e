/* landscape.h — curves and surfaces that probes have saved in a run folder. */

#ifndef TALLY_TOOLS_REPORT_SECTION_LANDSCAPE_H
#define TALLY_TOOLS_REPORT_SECTION_LANDSCAPE_H

#include "tools/report/charts.h"

/* RUN/probes/NAME-STEP.csv */
typedef struct report_landscape {
    uint64_t step;
    char columns[3][32];
    size_t width, rows; /* width 2: a curve; 3: a surface over a grid */
    double *cells;      /* owned; NULL: the run has none */
} report_landscape;

/* Reads a run's newest table of this name.  Returns TALLY_FORMAT if it is malformed. */
tally_status report_landscape_read(report_landscape *t, const char *run,
                                   const char *name);
void report_landscape_close(report_landscape *t);

/* Draws those of all runs side by side, on the same axes; of[k] is run k's. */
tally_status report_landscape_draw(report_page *p, const char *name,
                                   const report_landscape *of);

#endif
