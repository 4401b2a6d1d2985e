/* fit.h — --strategy async: fits the parameter server to the measured link. */

#ifndef TALLY_RUN_ASYNC_FIT_H
#define TALLY_RUN_ASYNC_FIT_H

#include "run/auto/trial.h"

/* As auto_choose, for a new command with that strategy and the derived recipe.  The choice becomes
 * part of the run's options, which a resume keeps. */
tally_status async_choose(tally_run *run, tally_status earlier, const trial_ops *ops);

/* Prints the choice, if there is one. */
void async_report(const tally_run *run);

#endif
