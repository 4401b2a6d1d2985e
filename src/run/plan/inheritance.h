/* inheritance.h — the options that a new run inherits from the run of --init-from. */

#ifndef TALLY_RUN_PLAN_INHERITANCE_H
#define TALLY_RUN_PLAN_INHERITANCE_H

#include "tally/run.h"

/* tally_config_resolve for a new run, in place of its first call: the inherited model decides how
 * a path given to --data is read.  Local. */
tally_status tally_config_resolve_inheriting(tally_run *run);

#endif
