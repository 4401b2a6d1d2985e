/* progress_on_demand.h — starts the progress thread for work that cannot do without it. */

#ifndef TALLY_COMM_PROGRESS_ON_DEMAND_H
#define TALLY_COMM_PROGRESS_ON_DEMAND_H

#include "tally/comm.h"

/* Starts the thread for a communicator from tally_comm_open, until that is closed.  Does
 * nothing if it has one, is of another kind, or its MPI allows no second thread.  Local. */
tally_status tally_progress_ensure(tally_comm *c);

/* Starts the progress thread for any communicator that has the option `progress`, unless that
 * is `poll`.  The caller stops a thread that this has started. */
tally_status tally_progress_offer(tally_comm *c);

/* MPI moves bytes only inside its calls, and the progress thread runs only for a task.  Until this
 * one is dropped, messages advance while the rank computes, if c has that thread. */
typedef struct transport_poller {
    tally_task task;
    tally_request none;
} transport_poller;

tally_status transport_poller_start(transport_poller *p, tally_comm *c);

#endif
