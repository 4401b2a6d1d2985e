/* inheritance.h — the options that a new run inherits from the run of --init-from. */

#ifndef TALLY_RUN_PLAN_INHERITANCE_H
#define TALLY_RUN_PLAN_INHERITANCE_H

#include "tally/run.h"

/* Adds those options before the request is first resolved: the inherited model decides how a path given to
 * --data is read.  Local. */
tally_status request_inherit(tally_run *run);

#endif
