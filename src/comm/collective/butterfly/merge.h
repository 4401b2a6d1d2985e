/* merge.h — a non-blocking all-reduce of one small record, by a function of the caller.
 *
 * The records are merged along one binary tree over the ranks.  The result has the same bits on
 * every rank and on all links, even if the function rounds. */

#ifndef TALLY_COMM_COLLECTIVE_BUTTERFLY_MERGE_H
#define TALLY_COMM_COLLECTIVE_BUTTERFLY_MERGE_H

#include "comm/collective/cost.h"

/* left <- left merged with right, which stands for the ranks that follow. */
typedef void tally_merge_function(void *left, const void *right);

typedef struct tally_merge {
    tally_task task;
    tally_merge_function *function;
    size_t record;        /* bytes */
    unsigned char *parts; /* owned: a record for each subtree of a round */
    int radix, leaves;    /* powers of two */
    int width; /* leaves of a subtree in the current round; 0: none has begun */
} tally_merge;

/* Local.  m must be closed after a failure, too. */
tally_status tally_merge_open(tally_merge *m, tally_comm *c, tally_channel channel,
                              int number, size_t record,
                              tally_merge_function *function);
void tally_merge_close(tally_merge *m);

/* Collective. */
tally_status tally_merge_start(tally_merge *m, const void *mine);
tally_status tally_merge_wait(tally_merge *m, void *result);

/* Merges the ranks' records in place, in the fewest hops.  Collective and blocking. */
tally_status tally_merge_record(tally_comm *c, void *value, size_t bytes,
                                tally_merge_function *function);

/* Replaces a value with its maximum over the ranks.  Collective and blocking. */
tally_status tally_merge_max(tally_comm *c, uint64_t *value);

/* Replaces each of two values with its minimum over the ranks.  Collective and blocking. */
tally_status tally_merge_min_pair(tally_comm *c, uint64_t values[2]);

tally_transfer tally_merge_cost(const tally_network *net, size_t record);

#endif
