/* recovery.h — processes that go on with the ranks of those that are gone. */

#ifndef TALLY_COMM_RECOVERY_RECOVERY_H
#define TALLY_COMM_RECOVERY_RECOVERY_H

#include "comm/recovery/failure_detector.h"
#include "comm/recovery/snapshot_store.h"

#include <pthread.h>

typedef struct tally_recovery {
    tally_comm *below; /* borrowed: one rank a process */
    int ranks;         /* that they host together, neighbours in one process */
    int *alive;        /* owned: processes that are left, ascending */
    int count, me;     /* how many; where this one is among them */
    int epoch;         /* losses that they have agreed on */
    int max_tag;       /* that the comm below accepts */
    int told;          /* of which people have heard */
    uint64_t reached;  /* the last step that was done here */
    uint64_t step;     /* of the vault, from which ranks go on; 0: none */
    tally_snapshot_store vault;
    double since; /* when the loss was noticed that ended the last epoch */

    pthread_mutex_t lock; /* guards what the lifeline's thread tells */
    bool *lost;           /* owned */
    int losses;
    void (*end)(void *context,
                int process); /* set while ranks run: a process is gone */
    void *context;
    tally_failure_detector *lifeline;
} tally_recovery;

/* The first rank of the process at a place among those that are left, and whose place a
 * rank is at. */
int tally_recovery_first_rank(const tally_recovery *s, int place);
int tally_recovery_index_of_rank(const tally_recovery *s, int rank);

/* guarded: with a lifeline; else all of them always live.  Collective. */
tally_status tally_recovery_open(tally_recovery *s, tally_comm *below, int ranks,
                                 bool guarded, double patience);
void tally_recovery_close(tally_recovery *s);

/* Who is told of a loss while ranks run; NULL: nobody. */
void tally_recovery_on_loss(tally_recovery *s, void (*end)(void *context, int process),
                            void *context);

/* When the ranks of this process have ended: meets the others.  *again: some are lost, and
 * those that are left share out all ranks and go on from s->step, whose deposits each has by
 * then for its own ranks. */
tally_status tally_recovery_agree(tally_recovery *s, bool *again);

#endif
