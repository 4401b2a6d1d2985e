/* footprint.h — the memory that the weights of a run take. */

#ifndef TALLY_RUN_FOOTPRINT_H
#define TALLY_RUN_FOOTPRINT_H

#include "plan/facts.h"
#include "run/memory/job.h"

/* For a program that never writes run->w and has no members of its own: ranks of one process
 * may have weights in common.  After an option is set, before open. */
void tally_footprint_allow(tally_run *run);

/* The input of the memory plan, for a run whose trainer and source are open.  Local. */
memory_job tally_footprint_job(const tally_run *run);

/* tally_footprint_job with a process for each rank, as a dry run assumes.  *host <- the run's
 * communicator, or NULL if its ranks are simulated or virtual, and so stand for a host each. */
memory_job tally_footprint_job_apart(const tally_run *run, const tally_comm **host);

/* False if another rank of this process has the same memory plan, and computes it. */
bool tally_footprint_represents_process(const tally_run *run);

/* Before the plan is applied: the largest micro-batch that this rank allows; UINT64_MAX: any.  Local. */
uint64_t tally_footprint_max_micro_batch(const tally_run *run, const plan_facts *facts);

/* Once the source is open: checks all that a supervised run will allocate, and names a split
 * if it does not fit.  Returns TALLY_MEMORY, or fails as opening the model does.  Local. */
tally_status tally_footprint_check_plan(const tally_run *run);

/* Whether the run would not fit with other options on so many replicas, or only without a margin.  Local. */
bool tally_footprint_exceeds(const tally_run *run, const tally_config *options,
                             int replicas);

/* For a training without such a plan: checks, before they are allocated, that the weights, the gradient
 * and the optimizer state fit.  Returns TALLY_MEMORY.  Local. */
tally_status tally_footprint_check(const tally_run *run);

/* Once the first weights are there: they become those of the process where they can.  Local. */
tally_status tally_footprint_share(tally_run *run);

/* Shares the weights among the processes of a host, once they are final: just before training.
 * Collective. */
tally_status tally_footprint_share_on_host(tally_run *run);

#endif
