/* hosts.h — places a run on the ranks of its job: on fewer hosts, or with its servers spread.
 *
 *     job.allows_fewer_hosts    tally_run_open    unless auto_is_idle: train    auto_rejoin
 *
 * run->comm then has only the ranks that train. */

#ifndef TALLY_RUN_AUTO_HOSTS_H
#define TALLY_RUN_AUTO_HOSTS_H

#include "tally/run.h"

#include "plan/request/settings.h"

/* Whether this rank stays out.  Its run has no model. */
bool auto_is_idle(const tally_run *run);

/* Idle ranks sleep until the others call it, and return their status.  A failure that those have not
 * agreed on is only returned: the caller ends the job.  Collective over the job.  Under --survive
 * idle ranks return at once. */
tally_status auto_rejoin(const tally_run *run, tally_status status);

/* For run.c: gives the run the communicator of its choice, and takes it back.  The first hosts of
 * `sorted` train; it is closed unless it is the run's own.  Collective. */
tally_status auto_open_hosts(tally_run *run, tally_comm *sorted);
void auto_close_hosts(tally_run *run);

/* Once the trainer has its roles: renumbers the ranks under --trainer.spread, so that the first ones,
 * which serve, are on different hosts.  earlier: how the setup has ended so far.  Collective. */
tally_status auto_spread_servers(tally_run *run, tally_status earlier);

#endif
