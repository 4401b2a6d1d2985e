/* watch.h — a thread beside each rank that says who holds up a run, and ends it.
 *
 * It never calls the comm: ranks ask each other by datagrams of their own. */

#ifndef TALLY_COMM_WATCH_H
#define TALLY_COMM_WATCH_H

#include "tally/comm.h"

#include "comm/monitor/survey.h"
#include "comm/monitor/trail.h"

typedef struct tally_watch tally_watch;

typedef struct tally_watch_terms {
    double timeout; /* seconds in one wait or collective that end the run; 0: never */
    /* Optional: told who holds up the others, one whole sentence; and what a tag is
     * about ("dense1.weight"; "" when it is about nothing).  Called by the thread, at
     * any time. */
    void (*stalled)(void *observer, const char *sentence);
    void (*name)(void *context, int tag, char *text, size_t most);
    void *observer, *context;
    /* The timeout does not apply while some rank computes or receives messages. */
    bool awaits_progress;
    bool
        has_other_threads; /* the rank does not compute in the thread that opens this */
    bool on_virtual_ranks; /* these get a thread too, for the timeout and heartbeats */
} tally_watch_terms;

/* Opens the trail of c, and where ranks are processes the thread.  Comms that are split
 * from c later on share it.  One that c has already (a bench's, around its
 * runs) goes on by its own terms, with an empty trail.  Collective. */
tally_status tally_watch_open(tally_comm *c, const tally_watch_terms *terms);
void tally_watch_close(tally_comm *c); /* as often as it was opened; local */

/* Stops calling terms.name if `context` is its context, which is about to be freed while
 * other users may keep the watch open.  Local. */
void tally_watch_disown(tally_comm *c, const void *context);

/* The name of a rank's host; NULL where all share one, or nobody watches.  Local. */
const char *tally_watch_host(const tally_comm *c, int rank);

/* ---- liveness.  Local ---- */

/* Whether a thread enforces the timeout. */
bool tally_watch_has_thread(const tally_comm *c);

/* The seconds after which a wait may end the run, with or without a thread; infinity: never. */
double tally_watch_timeout(const tally_comm *c);

/* A wait of so many seconds ends the run if some rank does not respond; 0: the timeout.
 * A caller with a limit of its own may lose ranks, so a dead one does not end the run sooner. */
void tally_watch_limit_silence(tally_comm *c, double seconds);

/* From now on the thread sends heartbeats to the first `receivers` ranks, whatever its rank does,
 * unless that has been blocked without using the CPU for the timeout. */
void tally_watch_send_heartbeats(tally_comm *c, int receivers, double stall_timeout);

/* From now on the run ends if the heartbeats of one of the first so many ranks stop for these seconds,
 * whatever this rank does.  A rank that is not among them ends it only for a dead one of its host. */
void tally_watch_require(tally_comm *c, int ranks, double seconds);

/* Whether the thread has never got a heartbeat of that rank. */
bool tally_watch_lacks_heartbeats(const tally_comm *c, int rank);

/* Seconds without a sign of life of a rank whose last message came `quiet` seconds ago.  Where its
 * heartbeats have never arrived, as behind a firewall, that is 0 until the timeout. */
double tally_watch_silence(tally_comm *c, int rank, double quiet);

/* Waits for r, which stays active if its peer has been silent for so many seconds. */
tally_status tally_wait_while_alive(tally_comm *c, tally_request *r,
                                    double stall_timeout);

/* A line that this process prints once if its job ends while a rank does not answer; borrowed. */
void tally_watch_set_loss_advice(const char *line);

/* ---- the trail; nothing happens on a comm without one.  Local ---- */

void tally_watch_step(tally_comm *c, uint64_t step); /* that is under way now */

/* How many collectives all ranks have started so far on this comm, and the sum of their
 * signatures: the same on each rank at the same place of its program. */
void tally_watch_sum(const tally_comm *c, uint64_t *number, uint64_t *sum);

/* The last collectives of this rank, newest first, at most so many; returns how many.
 * And one of them in words, with what its tag is about.  c must be watched.  Local. */
size_t tally_watch_recent(const tally_comm *c, tally_act *acts, size_t most);
void tally_watch_describe(const tally_comm *c, const tally_act *act,
                          char text[TALLY_ACT_TEXT]);

/* Has the thread ask all ranks soon, and tell who holds up the others; false when there
 * is none.  Local; does not block. */
bool tally_watch_ask(const tally_comm *c);

#endif
