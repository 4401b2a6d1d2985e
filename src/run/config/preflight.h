/* preflight.h — the checks of a run that need neither its data nor its model. */

#ifndef TALLY_RUN_CONFIG_PREFLIGHT_H
#define TALLY_RUN_CONFIG_PREFLIGHT_H

#include "tally/run.h"

/* Returns TALLY_OPTION when a member would refuse its own options once the data is read.
 * Local. */
tally_status tally_preflight_check_options(const tally_config *o);

/* Returns TALLY_OPTION when the comm is not what the options ask for, or when a member
 * would refuse its number of ranks.  Local. */
tally_status tally_preflight_check_ranks(const tally_config *o, const tally_comm *c);

/* The part of tally_run_open that reads no file: the checks above, tally_config_check, and
 * the roles of the ranks.  Afterwards the run can only be closed.  Collective. */
tally_status tally_run_check(tally_run *run, tally_comm *comm);

#endif
