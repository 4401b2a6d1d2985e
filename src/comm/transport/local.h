/* local.h — what the transports share whose ranks are threads: self, sim and hosted. */

#ifndef TALLY_COMM_TRANSPORT_LOCAL_H
#define TALLY_COMM_TRANSPORT_LOCAL_H

#include "comm/comm.h"

#include <pthread.h>

/* A communicator as one rank sees it; comm.inner points here. */
typedef struct tally_local_comm {
    tally_comm comm;
    void *transport; /* borrowed: the state of the transport */
    int me;          /* this rank in the job */
    int context;     /* tells its messages from those of other communicators */
    int members[];   /* maps its ranks to ranks of the job */
} tally_local_comm;

/* *c <- a communicator with the table, options, rank and size of `like`.  members NULL: all
 * ranks of the job.  Local. */
tally_status tally_local_open(const tally_comm *like, void *transport,
                              const int *members, int context, tally_comm **c);
void tally_local_close(tally_comm *c);

/* Runs the body on the communicator of all ranks, whose context is 0. */
tally_status tally_local_run(const tally_comm *job, void *transport, tally_body body,
                             void *context);

/* One window for all ranks of c's node; the last of them to unshare it frees it.  Local. */
tally_status tally_local_window(tally_comm *c, size_t bytes, tally_window **w);
void tally_local_unshare(tally_comm *c, tally_window *w);

/* tally_thread_start with the stack that the body of a rank needs. */
int tally_rank_thread_start(pthread_t *thread, void *(*body)(void *), void *context);

/* The failure that a process reports for its ranks.  Starts as {0}. */
typedef struct tally_rank_failure {
    tally_status status;
    int rank;
    tally_error error;
} tally_rank_failure;

/* Adds the result of a rank, whose error is this thread's.  It prefers the root cause to
 * the TALLY_ABORTED that it produced in other ranks, and then the lowest rank. */
void tally_rank_failure_add(tally_rank_failure *f, int rank, tally_status status);

/* Returns its status, and makes its error this thread's. */
tally_status tally_rank_failure_raise(const tally_rank_failure *f);

/* ---- local_group.c: collective ---- */

/* *max_context: the highest context of this rank's communicators. */
tally_status tally_local_split(tally_comm *c, int color, int key, int *max_context,
                               tally_comm **sub);

/* Allocates a shared window, for a transport whose nodes lie within one process. */
tally_status tally_local_share(tally_comm *c, size_t bytes, tally_window **w);

#endif
