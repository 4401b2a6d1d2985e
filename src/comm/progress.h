/* progress.h — a thread that advances collectives while its rank computes. */

#ifndef TALLY_COMM_PROGRESS_H
#define TALLY_COMM_PROGRESS_H

#include "tally/comm.h"

/* Starts the thread for c and the comms that will be split from it.  Between two looks
 * it naps for `nap` seconds.  advance: moves the tasks of a comm as far as they go. */
tally_status tally_progress_open(tally_comm *c, double nap,
                                 tally_status (*advance)(tally_comm *c));

/* Ends it.  Nothing need be done yet: what is under way stands still from here on. */
void tally_progress_close(tally_comm *c);

/* A comm that was split from one, and that is about to close. */
void tally_progress_join(tally_comm *c, tally_comm *sub);
void tally_progress_part(tally_comm *sub);

/* Between these two the comm is the caller's alone; they nest.  Nothing to do where
 * there is no thread. */
void tally_progress_enter(const tally_comm *c);
void tally_progress_leave(const tally_comm *c);

static inline void tally_progress_leave_at(const tally_comm *const *c)
{
    tally_progress_leave(*c);
}

/* Enters c, and leaves it on every return from the block. */
#define TALLY_SCOPED_PROGRESS(c)                                                       \
    __attribute__((cleanup(tally_progress_leave_at))) const tally_comm *entered = (c); \
    tally_progress_enter(entered)

/* Says that a task was started; and what went wrong in the thread, once.
 * Between enter and leave.  The thread wakes at the outermost leave, so never for a task
 * that is started and waited for within one pair. */
void tally_progress_wake(const tally_comm *c);
tally_status tally_progress_status(const tally_comm *c);

/* Unless it is NULL, gets this thread's seconds in transport calls of training steps that do not wait. */
extern _Thread_local double *comm_call_seconds;

#endif
