/* inheritance.h — the options that a new run inherits from the run of --init-from. */

#ifndef TALLY_PLAN_REQUEST_INHERITANCE_H
#define TALLY_PLAN_REQUEST_INHERITANCE_H

#include "plan/request/settings.h"

/* Adds those options before the request is first resolved: the inherited model decides how a path given to
 * --data is read.  description: of that run, or NULL. */
tally_status request_inherit(settings *run, const json_t *description);

#endif
