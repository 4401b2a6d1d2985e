/* reproducibility.h — --reproducible: turns the kernels' mode on, and says what it cannot cover. */

#ifndef TALLY_RUN_HEALTH_REPRODUCIBILITY_H
#define TALLY_RUN_HEALTH_REPRODUCIBILITY_H

#include "tally/run.h"

#include "plan/request/settings.h"

/* Returns TALLY_OPTION if the user has given --reproducible with options whose result would
 * still depend on the machine.  given: resolved.  Local. */
tally_status run_check_reproducible(const settings *given);

/* Fails likewise, and on a CPU without FMA; a resumed or elastic run only warns.  Local. */
tally_status run_open_reproducible(tally_run *run);
void run_close_reproducible(tally_run *run);

#endif
