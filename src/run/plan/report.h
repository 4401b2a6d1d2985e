/* report.h — what a run says about its plan.  Local. */

#ifndef TALLY_RUN_PLAN_REPORT_H
#define TALLY_RUN_PLAN_REPORT_H

#include "tally/run.h"

#include <stdio.h>

/* Warns of values that the plan could not keep, and if the job is too small for its ranks.  The
 * run must be open. */
void plan_warn(const tally_run *run);

/* Prints a line if --recipe auto keeps the fixed defaults or --lr is very low, and one for each default that the run
 * does not use. */
void plan_print_notes(FILE *to, const tally_run *run);

#endif
