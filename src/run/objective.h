/* objective.h — what a run minimises. */

#ifndef TALLY_RUN_OBJECTIVE_H
#define TALLY_RUN_OBJECTIVE_H

#include "run/checkpoint/saved_schema.h"

/* Opens run->f and all that is inside it, and the sampler of its rows.  The trainer, the
 * attack and the source are there.  earlier: what the data meant to the run that goes on.
 * Local. */
tally_status tally_run_minimise(tally_run *run, const tally_saved_schema *earlier);

#endif
