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
