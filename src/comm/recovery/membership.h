/* membership.h — the failure detector's protocol: which processes remain in a job.
 *
 * A state machine without sockets, threads or a clock; failure_detector.c supplies those. */

#ifndef TALLY_COMM_RECOVERY_MEMBERSHIP_H
#define TALLY_COMM_RECOVERY_MEMBERSHIP_H

#include "tally/status.h"

#include <stdbool.h>
#include <stddef.h>

enum { TALLY_MAX_MEMBERS = 4096 };

typedef struct tally_membership tally_membership;

typedef struct tally_membership_ops {
    /* Sends a message of at most 1025 bytes, which may be lost. */
    void (*send)(void *context, int to, const void *message, size_t bytes);
    /* Kills a process if this one can, and returns whether it did.  same_host_only: leave
     * it alone if a network lies between the two. */
    bool (*kill)(void *context, int process, bool same_host_only);
    /* Called once for each process that is dead or that a quorum has excluded. */
    void (*lost)(void *context, int process);
    /* This process must not continue: TALLY_ABORTED if others have excluded it,
     * TALLY_NETWORK if it has no quorum.  No callback follows this one. */
    void (*stop)(void *context, tally_status status, const char *message);
} tally_membership_ops;

typedef struct tally_membership_config {
    int me, size;
    double timeout; /* seconds of silence after which a process is given up */
    const tally_membership_ops *ops;
    void *context;
} tally_membership_config;

tally_status tally_membership_open(tally_membership **m,
                                   const tally_membership_config *config, double now);
void tally_membership_close(tally_membership *m); /* NULL is fine */

/* Sends what is due and acts on timeouts.  Call it after each batch of the events below,
 * and at the latest at the time that it returns. */
double tally_membership_tick(tally_membership *m, double now);

/* An authentic message has arrived.  One of the wrong length is ignored. */
void tally_membership_receive(tally_membership *m, int from, const void *message,
                              size_t bytes, double now);

/* The kernel reports that a process has ended. */
void tally_membership_confirm_death(tally_membership *m, int process);

bool tally_membership_is_lost(const tally_membership *m, int process);

#endif
