/* replicas.h — every rank holds the same weights, bit for bit: whether it still does.
 */

#ifndef TALLY_RUN_REPLICAS_H
#define TALLY_RUN_REPLICAS_H

#include "tally/run.h"

/* Compares a hash of run->w among the holders.  When some differ: TALLY_MISMATCH,
 * agreed by all, whose sentence names the ranks and the first tensor.  With `repair`
 * the others take over the weights and the shared state of those instead that most
 * hold, and rank 0 is told so.  Costs a read of w and 8 bytes from each rank to each.
 * Collective over the holders. */
tally_status tally_replicas_check(tally_run *run, bool repair);

typedef struct replica {
    tally_comm *comm;
    const tally_layout *layout;
    const tally_real *w;
    uint64_t step;
    double tolerance; /* of a tensor's distance, relative to its norm */
    tally_real
        *equalized; /* NULL or w: within the tolerance, gets the weights of rank 0 */
} replica;

/* The same for a program's weights.  The sentence also names the first line of `notes` that
 * differs between the ranks, or else the usual causes.  Collective. */
tally_status replicas_check_program(const replica *r, const char *notes);

#endif
