/* fit.h — refuses a run that does not fit in memory, and names a split that would. */

#ifndef TALLY_RUN_MEMORY_FIT_H
#define TALLY_RUN_MEMORY_FIT_H

#include "run/memory/plan.h"

/* Whether a run with these options trains --model on --data, so that it has a plan. */
bool memory_plan_applies(const tally_config *o);

/* Checks this rank of c, and the others on its host.  c NULL: checks every stage, as if each
 * rank had such a host to itself.  Returns TALLY_MEMORY, or fails as
 * opening the model does.  Local. */
tally_status memory_fit_check(const memory_job *job, const tally_comm *c);

/* Whether a rank of that stage would leave no margin for the error of the plan. */
bool memory_fit_is_tight(const memory_job *job, size_t stage);

#endif
