/* hosted.h — ranks that share processes, for the files that run them. */

#ifndef TALLY_COMM_TRANSPORT_VIRTUAL_HOSTED_H
#define TALLY_COMM_TRANSPORT_VIRTUAL_HOSTED_H

#include "base/status.h"
#include "comm/comm.h"
#include "comm/recovery/recovery.h"
#include "comm/transport/mailbox.h"
#include "comm/transport/virtual/channel.h"

#include <pthread.h>

typedef struct tally_hosted { /* options */
    uint64_t ranks;
    bool guard;
    double patience;
} tally_hosted;

typedef struct tally_house tally_house;

typedef struct tally_resident { /* a rank of this process */
    tally_house *house;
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
} tally_resident;

/* A process and its ranks: the lock guards all of it, and the comm below. */
struct tally_house {
    pthread_mutex_t lock;
    uint64_t asked, given; /* cores, so far: as many ranks compute at a time */
    int awake, called;     /* how many do, or wait for a core; are about to */
    bool polled, naps; /* a rank that waits looks after the comm below; now and then */
    double glanced;    /* when a rank that computes looked at the comm below */
    tally_survivors *all; /* borrowed: the processes */
    int first, count;     /* ranks that are here */
    tally_resident *residents;
    tally_desk desk;
    tally_wire wire;
    bool failed; /* a rank failed alone: the others here end too */
    char reason[TALLY_SENTENCE_MOST];
    const struct tally_hosting *terms;
    struct tally_pooled *pool; /* pool.c */
};

/* What the processes run. */
typedef struct tally_hosting {
    const tally_hosted *options;
    const tally_comm_ops *ops;
    /* A message from another process: to whoever waits for it, or into a mailbox.  Under
     * the lock. */
    tally_status (*deliver)(void *house, const tally_address *to, int process,
                            const void *data);
    tally_body body;
    void *context;
} tally_hosting;

typedef struct tally_hosted_seat { /* a comm as one rank sees it */
    tally_resident *me;
    int context;
    int *members; /* owned: the rank in the job of each rank of the comm */
} tally_hosted_seat;

/* This process, when c is the comm of all hosted ranks; else NULL. */
tally_house *tally_house_under(const tally_comm *c);

/* Which process has a rank, as the comm below counts them. */
int tally_house_of(const tally_house *h, int rank);

/* A letter's fate is known: its owner, when it waits, is told.  Under the lock. */
void tally_house_settle(tally_house *h, tally_letter *letter);

/* A rank starts, and stops, to use a core; who asked first gets one first.  Under the
 * lock. */
void tally_house_wake(tally_resident *me);
void tally_house_rest(tally_house *h);

/* A rank that has looked for something in vain, again and again, lets others have its core
 * now and then.  Under the lock. */
void tally_house_give_way(tally_resident *me);

/* Until the bell rings, for so many seconds at most.  Under the lock. */
void tally_house_sleep(tally_resident *me, double seconds);

/* One of those who wait looks after the comm below, unless one does.  Under the lock. */
void tally_house_pass_on(const tally_house *h);

/* All ranks of this process end: their calls fail with TALLY_ABORTED.  Under the lock. */
void tally_house_end(tally_house *h, const char *reason);

/* Runs the body once for each rank of this process; the first bad status. */
tally_status tally_hosted_run(tally_hosting *terms);

/* The entries of hosted's table that hosting.c holds. */
tally_status tally_hosted_split(tally_comm *c, int color, int key, tally_comm **sub);
void tally_hosted_close(tally_comm *c);

#endif
