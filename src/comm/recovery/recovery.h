/* recovery.h — lets the surviving processes take over the ranks of lost ones.
 *
 * An epoch lasts from one agreed set of live processes to the next loss.  The index of
 * a process is its position in `alive`. */

#ifndef TALLY_COMM_RECOVERY_RECOVERY_H
#define TALLY_COMM_RECOVERY_RECOVERY_H

#include "comm/recovery/failure_detector.h"
#include "comm/recovery/snapshot_store.h"

#include <pthread.h>

typedef struct tally_recovery {
    tally_comm *base; /* borrowed: one rank per process */
    int ranks;        /* virtual ranks of the job */
    int *alive;       /* owned: base ranks of live processes, ascending */
    int *first;       /* owned: the first rank of each live process, and then `ranks` */
    const char *speeds;  /* borrowed */
    double *live_speeds; /* owned: workspace of the placement, as is the next */
    uint64_t *rank_counts;
    int count, me;      /* length of alive; the index of this process */
    int epoch;          /* number of losses agreed on */
    int max_tag;        /* largest tag that base accepts */
    int reported_epoch; /* the last epoch reported to the user */
    uint64_t last_step; /* the last step completed in this process */
    uint64_t step;      /* key of the snapshot to restore; 0: none */
    tally_snapshot_store store;
    double loss_time; /* when the loss that ended the last epoch was detected */

    pthread_mutex_t lock; /* protects the next four fields from the detector's thread */
    bool *lost;           /* owned: one per base rank */
    int losses;
    void (*on_loss)(void *context, int process); /* set while ranks run */
    void *context;
    tally_failure_detector *detector;
} tally_recovery;

/* The placement: the first rank that the process at an index hosts, and the index of
 * the process that hosts a rank. */
int tally_recovery_first_rank(const tally_recovery *rec, int index);
int tally_recovery_index_of_rank(const tally_recovery *rec, int rank);

typedef struct tally_recovery_config {
    int ranks;
    const char *speeds; /* of the base ranks, as in base/shares/shares.h; NULL: equal */
    bool fault_tolerant;
    double timeout; /* of the failure detector, which only then is started */
} tally_recovery_config;

/* Collective. */
tally_status tally_recovery_open(tally_recovery *rec, tally_comm *base,
                                 tally_recovery_config config);
void tally_recovery_close(tally_recovery *rec);

/* Sets the callback for a lost process, or clears it with NULL.  It runs with rec->lock
 * held: on the detector's thread, or at once with process -1 if a loss is pending. */
void tally_recovery_on_loss(tally_recovery *rec,
                            void (*on_loss)(void *context, int process), void *context);

/* Call when this process's ranks have returned.  Agrees with the other live processes
 * on the losses.  If there are new ones, *restart is true, the ranks have a new
 * placement, and the store holds snapshot rec->step of every rank that this process now
 * hosts. */
tally_status tally_recovery_agree(tally_recovery *rec, bool *restart);

#endif
