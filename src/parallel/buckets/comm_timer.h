/* comm_timer.h — the time that a rank spends communicating instead of computing. */

#ifndef TALLY_PARALLEL_BUCKETS_COMM_TIMER_H
#define TALLY_PARALLEL_BUCKETS_COMM_TIMER_H

#include "tally/comm.h"

/* Decides to which counters a section's working and blocked time is added. */
typedef enum comm_section {
    COMM_MEET,   /* encode, wait: blocks until slower ranks arrive */
    COMM_SEND,   /* encode, wire */
    COMM_RECEIVE /* decode, wire */
} comm_section;

typedef struct comm_timer {
    tally_comm *comm; /* borrowed; the other fields start at 0 */
    tally_comm *part; /* borrowed: split from it for the exchange; may be NULL */
    double encode, decode, wait, wire; /* seconds, as in tally_spent */
    double exposed;                    /* their sum */
    double overlapped; /* seconds of communication while this rank computed */

    comm_section section;    /* the current one */
    double entered, blocked; /* tally_now and tally_blocked at its start */
    double busy;             /* tally_busy when this rank began to compute */
    double statistics;       /* the seconds of COMM_STATISTICS that are accounted for */
} comm_timer;

/* tally_busy of the communicator that the exchange uses. */
double comm_timer_busy(const comm_timer *t);

/* A section begins, in which this rank computes nothing.  Polls the comm.  A NULL timer
 * does nothing, here and below.  Local. */
tally_status comm_timer_enter(comm_timer *t, comm_section section);

/* The section ends.  next: what the trace shows from now on; NULL: nothing. */
void comm_timer_leave(comm_timer *t, const char *next);

/* Sums of statistics occur anywhere in a step.  Adds the time of those since the last section or
 * call to `wire`, or leaves it out. */
void comm_timer_add_statistics(comm_timer *t);
void comm_timer_skip_statistics(comm_timer *t);

#endif
