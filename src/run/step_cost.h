/* step_cost.h — the cost of a step of a run that is not open. */

#ifndef TALLY_RUN_STEP_COST_H
#define TALLY_RUN_STEP_COST_H

#include "train/common/cost.h"

/* Notes how a run whose data is open would normalize its batches. */
void run_describe_statistics(const tally_run *run, cost_job *job);

typedef struct pipeline_batches {
    size_t count; /* of micro-batches in a step */
    double rows;  /* of each: samples, or the tokens of packed examples */
} pipeline_batches;

/* The number and size of the micro-batches, for the job of run_pipeline_seconds.  Local. */
tally_status run_pipeline_batches(const cost_job *job, pipeline_batches *batches);

/* *seconds <- a step of the stages of one replica, without the exchange among replicas.  job->net describes
 * the first stage, and the network has all ranks.  job->compute and `update` are the seconds of
 * the passes and of the optimizer if one rank held all stages; job->work those of the
 * messages of a pass.  Local. */
tally_status run_pipeline_seconds(const cost_job *job, double update, double *seconds);

#endif
