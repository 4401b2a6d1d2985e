/* fit.h — finds the micro-batches with which a run fits in memory, or refuses it. */

#ifndef TALLY_RUN_MEMORY_FIT_H
#define TALLY_RUN_MEMORY_FIT_H

#include "run/memory/plan.h"

/* Whether a run with these options trains --model on --data, so that it has a plan. */
bool memory_plan_applies(const tally_config *o);

/* Checks this rank of c, and the others on its host.  c NULL: checks every stage, as if each
 * rank had such a host to itself.  Returns TALLY_MEMORY beyond a hard limit, and warns beyond the
 * available memory.  Also fails as opening the model does.  Local. */
tally_status memory_fit_check(const memory_job *job, const tally_comm *c);

/* Whether a rank of that stage would leave no margin for the error of the plan. */
bool memory_fit_is_tight(const memory_job *job, const tally_comm *c, size_t stage);

typedef struct memory_limits {
    bool of_host;        /* its memory, less a margin */
    bool of_activations; /* a size beyond which micro-batches are no faster */
    bool only_if_short;  /* no limit unless memory_fit_check would refuse or warn */
} memory_limits;

/* *max <- the largest micro-batch within the limits, or else the smallest useful one; UINT64_MAX if
 * there is no limit.  If it is below the job's, it divides the batch of a rank.  Local. */
tally_status memory_fit_micro_batch(const memory_job *job, const tally_comm *c,
                                    memory_limits limits, uint64_t *max);

#endif
