/* merge.h — a non-blocking all-reduce of one small record, by a function of the caller or as a sum
 * of doubles.  A host sends a few records, however many ranks it and the job have.
 *
 * The records are merged along one binary tree over the ranks.  The result has the same bits on
 * every rank, on all links and for any placement of the ranks, even if the function rounds. */

#ifndef TALLY_COMM_COLLECTIVE_BUTTERFLY_MERGE_H
#define TALLY_COMM_COLLECTIVE_BUTTERFLY_MERGE_H

#include "comm/collective/cost.h"

/* left <- left merged with right, which stands for the ranks that follow. */
typedef void tally_merge_function(void *left, const void *right);

typedef struct tally_merge {
    tally_task task;
    tally_merge_function *function; /* NULL: the records are doubles, which are added */
    const struct tally_nodes
        *hosts;              /* the groups; NULL: they are subtrees of the ranks */
    tally_network net;       /* between the groups */
    size_t record, capacity; /* bytes of the current record, and of `parts` */
    unsigned char *parts; /* owned: a record for each member, or subtree of a round */
    int groups, group;
    int members;       /* of this rank's group; a subtree may have empty leaves */
    int radix, leaves; /* of the tree over the groups; powers of two */
    int phase, width;  /* width: leaves of a subtree in the current round */
    size_t posted;     /* requests of this phase or round */
} tally_merge;

/* Local.  m must be closed after a failure, too. */
tally_status tally_merge_open(tally_merge *m, tally_comm *c, tally_channel channel,
                              int number, size_t record,
                              tally_merge_function *function);
void tally_merge_close(tally_merge *m);

/* Collective. */
tally_status tally_merge_start(tally_merge *m, const void *mine);
tally_status tally_merge_wait(tally_merge *m, void *result);

/* Opens a sum of up to max_count doubles.  by_hosts: each host is added first, so that the bits
 * depend on which ranks share one.  That saves hops where the hosts are no subtrees. */
tally_status tally_merge_open_sum(tally_merge *m, tally_comm *c, tally_channel channel,
                                  int number, size_t max_count, bool by_hosts);

/* v <- its sum over the ranks.  Collective and blocking. */
tally_status tally_merge_sum(tally_merge *m, double *v, size_t count);

/* Reports this rank's messages for a record like the last; none if m is closed. */
void tally_merge_tell(const tally_merge *m, tally_teller tell, void *context);

/* Merges the ranks' records in place, in the fewest hops.  Collective and blocking. */
tally_status tally_merge_record(tally_comm *c, void *value, size_t bytes,
                                tally_merge_function *function);

/* Replaces a value with its maximum over the ranks.  Collective and blocking. */
tally_status tally_merge_max(tally_comm *c, uint64_t *value);

/* Replaces each of two values with its minimum over the ranks.  Collective and blocking. */
tally_status tally_merge_min_pair(tally_comm *c, uint64_t values[2]);

tally_transfer tally_merge_cost(const tally_network *net, size_t record);

#endif
