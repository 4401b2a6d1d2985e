/* workers.h — lets the derived values of a resumed run follow its number of workers.
 *
 * The rules are applied twice to the stored options, for the stored workers and for the present ones,
 * with the same global batch size and steps.  Only the values that differ between the two change, so
 * whatever does not depend on the workers stays as it is stored, whichever rules derived it. */

#ifndef TALLY_PLAN_RESUME_WORKERS_H
#define TALLY_PLAN_RESUME_WORKERS_H

#include "plan/recipe/recipe.h"

/* Changes the stored values of r that no flag has given.  Local. */
tally_status resume_follow_workers(recipe *r);

#endif
