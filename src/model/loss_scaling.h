/* loss_scaling.h — dynamic loss scaling for number formats with a narrow range. */

#ifndef TALLY_MODEL_LOSS_SCALING_H
#define TALLY_MODEL_LOSS_SCALING_H

#include "tally/objective.h"
#include "tally/precision.h"

/* These are stored in the objective's buffers, so that a resumed run has them. */
enum { SCALING_SCALE, SCALING_IN_RANGE, SCALING_VALUES };

/* Their tensor, the last of the buffers. */
#define SCALING_TENSOR "loss_scale"

typedef struct net_scaling {
    tally_loss_scale how; /* interval 0: no scaling */
    size_t first;         /* the offset of its values in the buffers */
    tally_real *before;   /* owned: the buffers before a gradient */
} net_scaling;

/* Adds its tensor to the buffer layout.  scale NULL: no loss scaling. */
tally_status net_scaling_open(net_scaling *s, tally_loss_scale (*scale)(const void *),
                              const void *options, tally_layout *kept);
void net_scaling_close(net_scaling *s);

/* Sets its values in the buffers to their initial state. */
void net_scaling_reset(const net_scaling *s, tally_real *buffers);

/* Updates the scale after a gradient.  Returns false if it falls below the minimum. */
bool net_scaling_next(tally_loss_scale how, bool in_range,
                      tally_real now[SCALING_VALUES]);

static inline bool net_scaling_is_on(const net_scaling *s)
{
    return s->before != NULL;
}

typedef tally_status net_gradient(tally_objective *f, const tally_real *w,
                                  tally_samples s, tally_real *g, tally_listener l,
                                  tally_score *score);

/* g <- `gradient` of the scaled loss, divided by the scale.  If it overflows on any rank,
 * all ranks restore their buffers and score, and repeat it with a smaller scale. */
tally_status net_scaling_gradient(net_scaling *scaling, net_gradient *gradient,
                                  tally_objective *f, const tally_real *w,
                                  tally_samples s, tally_real *g, tally_score *score);

#endif
