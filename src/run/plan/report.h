/* report.h — what a run says about its plan.  Local. */

#ifndef TALLY_RUN_PLAN_REPORT_H
#define TALLY_RUN_PLAN_REPORT_H

#include "tally/run.h"

/* Warns of values that the plan could not keep, and if the job is too small for its ranks.  The
 * run must be open. */
void plan_warn(const tally_run *run);

#endif
