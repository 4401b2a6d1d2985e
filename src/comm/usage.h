/* usage.h — the bytes that a rank sends and the time that it takes, by purpose.
 *
 * Every send of a communicator, and of those split from it, passes comm_usage_count.  Gradients
 * and weights are known by their channel, since they may travel in the background.  Any other
 * message belongs to what the rank is doing.  All functions are local. */

#ifndef TALLY_COMM_USAGE_H
#define TALLY_COMM_USAGE_H

#include "tally/comm.h"

typedef enum comm_purpose {
    COMM_GRADIENTS,  /* also weights and activations; as an activity: a training step */
    COMM_STATISTICS, /* other sums within a step, as of batch normalization */
    COMM_CONTROL,
    COMM_EVALUATION,
    COMM_CHECKPOINTS,
    COMM_SETUP,
    COMM_PURPOSES
} comm_purpose;

const char *comm_purpose_name(comm_purpose purpose);

typedef struct comm_bytes {
    uint64_t sent[COMM_PURPOSES];
    uint64_t away[COMM_PURPOSES]; /* of which to other hosts */
    uint64_t step_messages;       /* to other hosts, for the first three purposes */
    uint64_t modeled; /* of all purposes: through shared memory or MPI_Allreduce */
} comm_bytes;

/* sum <- sum + factor x, where the factor is 1 or -1. */
void comm_bytes_add(comm_bytes *sum, const comm_bytes *x, int factor);

/* All that c itself has sent so far, as setup. */
comm_bytes comm_bytes_of_setup(const tally_comm *c);

typedef struct comm_usage {
    comm_bytes bytes;
    /* The ranks of the owner from `first_proxied` on may be lost before they report, so their
     * messages are counted here as they arrive.  0: none. */
    int first_proxied;
    comm_bytes proxied;

    _Atomic comm_purpose activity;        /* the progress thread reads it */
    double since, seconds[COMM_PURPOSES]; /* up to `since`, by activity */
    bool others_train; /* whatever this rank does, the time is that of training */

    const tally_comm *owner;
    int opened, references;
} comm_usage;

/* Starts to count on c, or joins the count that was opened on it.  The counters only grow. */
tally_status comm_usage_open(tally_comm *c);
void comm_usage_close(tally_comm *c);

/* A communicator shares the usage counters of the one that it is split from, until it is
 * closed. */
void comm_usage_inherit(tally_comm *sub, const tally_comm *c);
void comm_usage_release(tally_comm *c);

/* Changes the activity and returns the previous one, with which the caller changes back.
 * Statistics outside of a training step belong to the enclosing activity. */
comm_purpose comm_usage_switch(tally_comm *c, comm_purpose activity);

typedef struct comm_message {
    int peer, tag;
    uint64_t bytes;
    tally_link link;
    bool is_modeled;
} comm_message;

/* The caller holds the lock of the progress thread. */
void comm_usage_count(tally_comm *c, comm_message m);
void comm_usage_count_received(tally_comm *c, comm_message m);

/* A copy that is up to date; zeros if nothing is counted. */
comm_usage comm_usage_read(tally_comm *c);

#endif
