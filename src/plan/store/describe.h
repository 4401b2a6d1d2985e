/* describe.h — a request as JSON, for run files and for the identity of an elastic run. */

#ifndef TALLY_PLAN_STORE_DESCRIBE_H
#define TALLY_PLAN_STORE_DESCRIBE_H

#include "plan/request/settings.h"

/* *options <- all options of a prepared request, with the values of `plan`, which may be the request
 * itself.  Those that the request leaves to the plan are null, and the keys that were given for them are
 * added.  has_chosen: `plan` has the method that a search has found.  The caller owns *options, also after a
 * failure. */
tally_status plan_describe(const settings *request, const settings *plan,
                           bool has_chosen, json_t **options);

#endif
