/* loss_scaling.h — the loss scale of numbers with a narrow range: see scaling.c. */

#ifndef TALLY_MODEL_LOSS_SCALING_H
#define TALLY_MODEL_LOSS_SCALING_H

#include "tally/objective.h"
#include "tally/precision.h"

/* In the objective's buffers, so that a run which resumes goes on with them. */
enum { SCALING_SCALE, SCALING_IN_RANGE, SCALING_VALUES };

/* Their tensor, the last of the buffers. */
#define SCALING_TENSOR "loss_scale"

typedef struct net_scaling {
    tally_loss_scale how; /* interval 0: nothing is scaled */
    size_t first;         /* of its values, in the buffers */
    tally_real *before;   /* owned: the buffers before a gradient */
} net_scaling;

/* Adds its values to what the objective keeps; scale NULL: there is none. */
tally_status net_scaling_open(net_scaling *s, tally_loss_scale (*scale)(const void *),
                              const void *options, tally_layout *kept);
void net_scaling_close(net_scaling *s);

/* Its values in the buffers as they first are. */
void net_scaling_reset(const net_scaling *s, tally_real *buffers);

/* The next scale, after a gradient that was in range or not; false where it would be
 * below the least. */
bool net_scaling_next(tally_loss_scale how, bool in_range,
                      tally_real now[SCALING_VALUES]);

/* Returns what the next gradient is to be taken times. */
double net_scaling_begin(const net_scaling *s, const tally_objective *f);

/* g <- g / scale.  *again: on some rank it was out of range, the buffers are as they
 * were, and all ranks take it once more with a smaller scale. */
tally_status net_scaling_end(net_scaling *s, tally_objective *f,
                             const tally_peers *peers, tally_real *g, bool *again);

#endif
