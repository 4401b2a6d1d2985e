/* batch_statistics.h — sums over ranks during the computation of a gradient. */

#ifndef TALLY_TRAIN_COMMON_LEARNER_BATCH_STATISTICS_H
#define TALLY_TRAIN_COMMON_LEARNER_BATCH_STATISTICS_H

#include "tally/source.h"

#include "comm/collective/butterfly/merge.h"

/* The values of --batch-norm. */
enum { BATCH_NORM_SYNC, BATCH_NORM_LOCAL, BATCH_NORM_AUTO };

typedef struct learner_peers {
    tally_peers all; /* what samples carry: sum(context, v, n) */
    tally_comm *comm;
    tally_merge sums;
    size_t most;           /* capacity of the sums, in values */
    bool adds_hosts_first; /* the bits may depend on which ranks share a host */
} learner_peers;

/* Nothing travels before the first sum.  The comm is borrowed; p must stay where it is.
 * Close is local. */
void learner_peers_open(learner_peers *p, tally_comm *comm);
void learner_peers_close(learner_peers *p);

/* v <- its sum over the ranks, with that number of the control channel.  For rare sums,
 * such as one in two epochs: it takes its memory each time.  Collective. */
tally_status learner_sum_once(tally_comm *c, int number, tally_real *v, size_t n);

#endif
