/* fold.h — gathers one record of each rank to rank 0, or reduces them in rank order.
 *
 * Both send O(n log n) bytes in all on n ranks, where an all-gather sends n^2. */

#ifndef TALLY_COMM_COLLECTIVE_RECORDS_FOLD_H
#define TALLY_COMM_COLLECTIVE_RECORDS_FOLD_H

#include "comm/collective/cost.h"

/* Up to this size, a plain all-gather takes fewer hops, and its bytes do not matter. */
enum { TALLY_MAX_ALL_GATHER_RANKS = 32 };

/* Adds the next rank's record to a sum that starts as zero bytes.  The progress thread may call it. */
typedef void tally_fold_function(const void *context, void *sum, const void *record);

typedef struct tally_record_fold {
    tally_task task;
    tally_gather all_gather;  /* replaces the task in a small reduction */
    tally_fold_function *add; /* NULL: it only gathers */
    const void *context;
    size_t record;          /* bytes */
    unsigned char *records; /* owned: of this rank's subtree; on rank 0, of all ranks */
    void *sum;              /* owned: the result, after the wait */
    int phase;
} tally_record_fold;

/* Local.  f must be closed after a failure, too.  number: of the control channel. */
tally_status tally_fold_open(tally_record_fold *f, tally_comm *c, int number,
                             size_t record, tally_fold_function *add,
                             const void *context);
void tally_fold_close(tally_record_fold *f);

/* Collective. */
tally_status tally_fold_start(tally_record_fold *f, const void *mine);
tally_status tally_fold_wait(tally_record_fold *f);

tally_transfer tally_fold_cost(const tally_network *net, size_t record);

/* ---- collective and blocking ---- */

/* Replaces each rank's record with the sum of all. */
tally_status tally_fold_record(tally_comm *c, void *record, size_t bytes,
                               tally_fold_function *add, const void *context);
tally_status tally_fold_doubles(tally_comm *c, double *values, size_t count);

/* `all` is the address of a pointer, which becomes a new array of all records on rank 0, and
 * NULL on the others. */
tally_status tally_gather_to_root(tally_comm *c, const void *mine, size_t bytes,
                                  void *all);

#endif
