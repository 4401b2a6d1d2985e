/* wolfe.h — how far to go along a direction. */

#ifndef TALLY_OPTIM_OPTIMIZER_WOLFE_H
#define TALLY_OPTIM_OPTIMIZER_WOLFE_H

#include "tally/status.h"

/* A function of one number, and what it is there. */
typedef struct tally_line {
    tally_status (*look)(void *context, double t, double *f, double *slope);
    void *context;
} tally_line;

typedef struct tally_line_point {
    double t, f, slope;
} tally_line_point;

/* Moves *at, which is where t = 0 and the slope below 0, to where the strong Wolfe
 * conditions hold, or to the lowest place seen when 26 looks have not found such a one.
 *
 * first   where to look first
 * reach   how far the point moves when t grows by 1: intervals below 1e-9 are not cut
 *
 * Returns what look returns. */
tally_status tally_wolfe(const tally_line *line, double first, double reach,
                         tally_line_point *at);

#endif
