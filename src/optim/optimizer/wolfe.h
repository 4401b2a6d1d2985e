/* wolfe.h — a line search for the strong Wolfe conditions. */

#ifndef TALLY_OPTIM_OPTIMIZER_WOLFE_H
#define TALLY_OPTIM_OPTIMIZER_WOLFE_H

#include "tally/status.h"

/* A function of the step length t, with its derivative. */
typedef struct tally_line {
    tally_status (*evaluate)(void *context, double t, double *f, double *slope);
    void *context;
} tally_line;

typedef struct tally_line_point {
    double t, f, slope;
} tally_line_point;

/* Moves *at, which starts at t = 0 with a negative derivative, to a point that meets
 * the strong Wolfe conditions, or to the lowest point of 26 evaluations.
 *
 * first  the initial step length
 * reach  distance moved per unit of t; the search stops at intervals below 1e-9
 *
 * Returns the status of line->evaluate. */
tally_status tally_wolfe(const tally_line *line, double first, double reach,
                         tally_line_point *at);

#endif
