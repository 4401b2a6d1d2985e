/* cost.h — the time that a pipeline takes for a gradient, on ranks that are not there. */

#ifndef TALLY_TRAIN_OTHER_PIPELINE_COST_H
#define TALLY_TRAIN_OTHER_PIPELINE_COST_H

#include "comm/network.h"
#include "train/other/pipeline/schedule.h"

typedef struct stage_cost {
    double forward, backward; /* seconds of a micro-batch */
    double update;            /* seconds of the optimizer */
    double bytes;         /* of a micro-batch's message to the next stage, and back */
    tally_link_cost link; /* to the next stage */
    double tied_bytes;    /* of the tensors that it reads of the first stage */
} stage_cost;

/* *seconds <- a step of `count` micro-batches, without the exchange among replicas.  Returns
 * TALLY_MEMORY. */
tally_status pipeline_step_seconds(const pipeline_schedule *schedule,
                                   const stage_cost *stages, size_t count,
                                   double *seconds);

#endif
