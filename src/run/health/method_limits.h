/* method_limits.h — warns before training of a method that does not suit the problem. */

#ifndef TALLY_RUN_HEALTH_METHOD_LIMITS_H
#define TALLY_RUN_HEALTH_METHOD_LIMITS_H

#include "tally/run.h"

/* Warns of the limits of the run's method; call it once the weighting is chosen.  Local. */
void run_warn_of_method_limits(const tally_run *run);

#endif
