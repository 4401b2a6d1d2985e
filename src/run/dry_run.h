/* dry_run.h — opens a run with all checks of tally_run_open, but writes and locks nothing.
 *
 * The run must have no --trace.  Afterwards it can only be closed.  All are collective, and
 * the ranks agree on a failure. */

#ifndef TALLY_RUN_DRY_RUN_H
#define TALLY_RUN_DRY_RUN_H

#include "tally/run.h"

/* Only the checks that read no file: the options, and the roles of the ranks. */
tally_status tally_dry_run_check(tally_run *run, tally_comm *comm);

/* Checks the options and the roles; then opens the data, and sets the defaults that depend on
 * it. */
tally_status tally_dry_run_open_data(tally_run *run, tally_comm *comm);

/* After that: the model, the optimizer, the exchange, and the checkpoint to resume. */
tally_status tally_dry_run_open_rest(tally_run *run);

/* Instead of that, for a large model: chooses the distribution by estimated times, and gives rank 0 the
 * sampler, the steps, and a network without weights or activations.  Checks the run folder, but loads nothing. */
tally_status tally_dry_run_describe_rest(tally_run *run);

#endif
