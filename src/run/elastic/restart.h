/* restart.h — fits an elastic run on real ranks to the hosts of a new launch.
 *
 * The method, the global batch size and the schedule stay.  All functions are local.
 * description: that of the stored run. */

#ifndef TALLY_RUN_ELASTIC_RESTART_H
#define TALLY_RUN_ELASTIC_RESTART_H

#include "plan/cost/conditions.h"

/* The ranks that should train: at most one for each sample of a step.  c: the measured conditions,
 * in which fewer hosts may be faster; or NULL. */
int restart_count_ranks(const tally_run *run, const json_t *description,
                        const auto_conditions *c);

/* Once run->comm has those ranks: sets the batch size, the servers and --balance for them. */
tally_status restart_set_options(tally_run *run, const json_t *description);

/* Whether the run's strategy may leave hosts idle. */
bool restart_may_drop_hosts(const tally_run *run, const json_t *description);

#endif
