/* ranks.h — collects the output of all ranks of `tally predict` on rank 0. */

#ifndef TALLY_TOOLS_PREDICT_RANKS_H
#define TALLY_TOOLS_PREDICT_RANKS_H

#include "tally/comm.h"

#include "tools/predict/input.h"
#include "tools/predict/writer.h"

/* Set the first two fields in a zeroed struct. */
typedef struct predict_ranks {
    tally_comm *comm;
    predict_writer *writer;
    FILE *spool;    /* the output of this round, except on rank 0 */
    uint64_t bytes; /* in it */
} predict_ranks;

/* Takes the writer's finished rows: rank 0 writes them, and the others keep them.  Local. */
tally_status predict_ranks_flush(predict_ranks *r);

/* Ends a round: rank 0 writes what the others have kept, in rank order.  Collective; all fail if
 * `status` is bad on any rank. */
tally_status predict_ranks_collect(predict_ranks *r, tally_status status);

/* counts <- the sum over the ranks.  Collective. */
tally_status predict_ranks_sum(const predict_ranks *r, predict_counts *counts);

void predict_ranks_close(predict_ranks *r);

#endif
