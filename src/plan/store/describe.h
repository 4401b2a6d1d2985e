/* describe.h — a request as JSON, for run files and for the identity of an elastic run. */

#ifndef TALLY_PLAN_STORE_DESCRIBE_H
#define TALLY_PLAN_STORE_DESCRIBE_H

#include "plan/request/settings.h"

#include <jansson.h>

/* *options <- all options of a prepared request, with the values of `plan`, which may be the request
 * itself.  Those that would follow other data or ranks are null, and the keys that were given for
 * them are added.  Those that --strategy auto chooses are left out, unless `has_chosen`.  The caller
 * owns them, also after a failure.  Local. */
tally_status plan_describe(settings *request, settings *plan, bool has_chosen,
                           json_t **options);

/* The same for a run file, which also leaves open the validation set, an exchange with derived levels
 * and the choice of --strategy async.  Elastic runs store those values, as in earlier releases. */
tally_status plan_describe_run_file(settings *request, settings *plan, bool has_chosen,
                                    json_t **options);

#endif
