/* hosted.h — ranks that share processes, for the files that run them. */

#ifndef TALLY_COMM_TRANSPORT_VIRTUAL_HOSTED_H
#define TALLY_COMM_TRANSPORT_VIRTUAL_HOSTED_H

#include "base/status.h"
#include "comm/comm.h"
#include "comm/recovery/recovery.h"
#include "comm/transport/mailbox.h"
#include "comm/transport/virtual/mux.h"

#include <pthread.h>

typedef struct tally_hosted_options { /* options */
    uint64_t ranks;
    bool guard;
    double patience;
} tally_hosted_options;

typedef struct tally_host_process tally_host_process;

typedef struct tally_virtual_rank { /* a rank of this process */
    tally_host_process *house;
    int rank;
    tally_mailbox mailbox;
    pthread_t thread;
    pthread_cond_t
        bell;           /* what it waits for is done, nobody polls, or a core is free */
    bool waits, called; /* for its bell; which rang */
    uint64_t turn;      /* for a core: it has one when that many were given */
    unsigned vain;      /* looks without an end, since it last waited */
    int contexts;       /* the highest number of a comm that it was ever in */
    tally_status status;
    tally_error error;
} tally_virtual_rank;

/* A process and its ranks: the lock guards all of it, and the comm below. */
struct tally_host_process {
    pthread_mutex_t lock;
    uint64_t asked, given; /* cores, so far: as many ranks compute at a time */
    int awake, called;     /* how many do, or wait for a core; are about to */
    bool polled, naps; /* a rank that waits looks after the comm below; now and then */
    double glanced;    /* when a rank that computes looked at the comm below */
    tally_recovery *all; /* borrowed: the processes */
    int first, count;    /* ranks that are here */
    tally_virtual_rank *residents;
    tally_desk desk;
    tally_mux wire;
    bool failed; /* a rank failed alone: the others here end too */
    char reason[TALLY_SENTENCE_MOST];
    const struct tally_hosted_job *terms;
    struct tally_pool_entry *pool; /* pool.c */
};

/* What the processes run. */
typedef struct tally_hosted_job {
    const tally_hosted_options *options;
    const tally_comm_ops *ops;
    /* A message from another process: to whoever waits for it, or into a mailbox.  Under
     * the lock. */
    tally_status (*deliver)(void *house, const tally_envelope *to, int process,
                            const void *data);
    tally_body body;
    void *context;
} tally_hosted_job;

typedef struct tally_hosted_comm { /* a comm as one rank sees it */
    tally_virtual_rank *me;
    int context;
    int *members; /* owned: the rank in the job of each rank of the comm */
} tally_hosted_comm;

/* This process, when c is the comm of all hosted ranks; else NULL. */
tally_host_process *tally_hosted_process(const tally_comm *c);

/* Which process has a rank, as the comm below counts them. */
int tally_hosted_process_of_rank(const tally_host_process *h, int rank);

/* A letter's fate is known: its owner, when it waits, is told.  Under the lock. */
void tally_scheduler_complete(tally_host_process *h, tally_letter *letter);

/* A rank starts, and stops, to use a core; who asked first gets one first.  Under the
 * lock. */
void tally_scheduler_acquire_core(tally_virtual_rank *me);
void tally_scheduler_release_core(tally_host_process *h);

/* A rank that has looked for something in vain, again and again, lets others have its core
 * now and then.  Under the lock. */
void tally_scheduler_yield(tally_virtual_rank *me);

/* Until the bell rings, for so many seconds at most.  Under the lock. */
void tally_scheduler_sleep(tally_virtual_rank *me, double seconds);

/* One of those who wait looks after the comm below, unless one does.  Under the lock. */
void tally_scheduler_wake_poller(const tally_host_process *h);

/* All ranks of this process end: their calls fail with TALLY_ABORTED.  Under the lock. */
void tally_scheduler_abort(tally_host_process *h, const char *reason);

/* Runs the body once for each rank of this process; the first bad status. */
tally_status tally_hosted_run(tally_hosted_job *terms);

/* The entries of hosted's table that hosting.c holds. */
tally_status tally_hosted_split(tally_comm *c, int color, int key, tally_comm **sub);
void tally_hosted_close(tally_comm *c);

#endif
