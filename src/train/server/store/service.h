/* service.h — how the trainer, or a worker on the same rank, runs a server. */

#ifndef TALLY_TRAIN_SERVER_SERVICE_H
#define TALLY_TRAIN_SERVER_SERVICE_H

#include "train/server/store/store.h"

/* Opens the trainer's state, which checkpoints hold. */
tally_status tally_store_open_state(const server_job *job, tally_state *state);

/* Sets job->first_batch from server 0, whose store is open.  Collective over all ranks. */
tally_status tally_store_share_positions(const tally_store *s, server_job *job);

tally_status tally_store_open(tally_store *s);
void tally_store_close(tally_store *s);

/* Sends the first replies; serves until CLOSING is over; closes, and returns the status of the
 * reason, with the final weights in all learners if it is TALLY_OK. */
tally_status tally_store_start(tally_store *s);
tally_status tally_store_serve(tally_store *s);
tally_status tally_store_finish(tally_store *s);

/* For a rank that works too: what the server waits for, written to list; what to do
 * when entry `which` of those is done; and what is due by the clock.  `steps`: whether
 * steps may be reported now, which takes the objective.  poll takes all that has come
 * in, without waiting. */
size_t tally_store_watch(tally_store *s, tally_request **list);
size_t tally_store_watch_most(const tally_store *s);
tally_status tally_store_take(tally_store *s, size_t which, const tally_note *what);
tally_status tally_store_tick(tally_store *s, bool steps);
tally_status tally_store_poll(tally_store *s);

/* When a tick is due even without a message, because a worker stops waiting for others; or infinity. */
double fair_share_deadline(const tally_store *s);

/* Accounts for the seconds that this rank has just waited for a message.  May warn. */
void fair_share_count_wait(tally_store *s, double seconds);

/* Warns, once in a run, if the limit on the workers' lead has made it much slower so far. */
void fair_share_warn(tally_store *s);

/* Serves the requests that have arrived, without an entry in the trace, which the progress
 * thread must not write. */
tally_status tally_store_drain(tally_store *s);

/* For a simulated rank that computes for *seconds: handles the first message that arrives in that
 * time.  *seconds <- the time that remains. */
tally_status tally_store_serve_next(tally_store *s, double *seconds);

/* How the run serves while it reports a step. */
trainer_serving tally_store_serving(tally_store *s);

/* Whether tally_store_tick has a step to report. */
bool tally_store_has_report(const tally_store *s);

/* The learner's weights, the buffers and the optimizer's state on all servers, as they are
 * now: snapshot.c.  Collective over the servers. */
tally_status tally_store_snapshot(tally_store *s);

/* What came of it, into s->result, and told.  Collective over the holders. */
tally_status tally_store_sum_up(tally_store *s, double seconds);

#endif
