/* hosts.h — places a run on the ranks of its job: on the fastest hosts, or with its servers spread.
 *
 *     job.allows_fewer_hosts    tally_run_open    unless auto_is_idle: train    auto_rejoin
 *
 * run->comm then has only the ranks that train.  Under job.may_move_rank_0, the job's rank 0 may be any
 * of them, or idle. */

#ifndef TALLY_RUN_AUTO_HOSTS_H
#define TALLY_RUN_AUTO_HOSTS_H

#include "tally/run.h"

#include "plan/request/settings.h"

/* Whether this rank stays out.  Its run has no model. */
bool auto_is_idle(const tally_run *run);

/* Whether this rank reports the run. */
bool auto_is_rank_0(const tally_run *run);

/* All ranks of the job: first those that train, in the run's order unless its servers are spread. */
tally_comm *auto_ordered_job(const tally_run *run);

/* Idle ranks sleep until the others call it, and return their status.  A failure that those have not
 * agreed on is only returned: the caller ends the job.  Collective over the job.  Under --survive
 * idle ranks return at once. */
tally_status auto_rejoin(tally_run *run, tally_status status);

/* For run.c: gives the run the communicator of its choice, and takes it back.  The first hosts of
 * `sorted` train, and take its order if the run has servers, since the first ranks serve.  It is closed
 * unless it is the run's own.  Collective. */
tally_status auto_open_hosts(tally_run *run, tally_comm *sorted, bool has_servers);
void auto_close_hosts(tally_run *run);

/* Once the trainer has its roles: renumbers the ranks under --trainer.spread, so that the first ones,
 * which serve, are on different hosts.  earlier: how the setup has ended so far.  Collective. */
tally_status auto_spread_servers(tally_run *run, tally_status earlier);

#endif
