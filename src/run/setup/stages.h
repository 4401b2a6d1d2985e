/* stages.h — the part of a run that --pipeline adds. */

#ifndef TALLY_RUN_SETUP_STAGES_H
#define TALLY_RUN_SETUP_STAGES_H

#include "tally/run.h"

#include "train/other/pipeline/pipeline.h"

/* The schedule of a run with these options.  source: its data.  hosts: how many its ranks
 * are on. */
pipeline_schedule run_stage_schedule(const tally_config *o, const tally_source *source,
                                     int hosts);

/* What selects a stage of such a schedule when its network is opened. */
net_split run_stage_split(const pipeline_schedule *schedule, size_t stage);

/* The ranks that hold the same weights as this one: those of its stage, or else `all`. */
tally_comm *run_replicas_of(const tally_run *run, tally_comm *all);

/* The weights of the whole model, of which run->f may have only a stage. */
const tally_layout *run_model_layout(const tally_run *run);

/* Whether any stage of the model has buffers, such as running statistics. */
bool run_has_buffers(const tally_run *run);

/* All of the following do nothing in a run without a pipeline. */

/* Once run->net is open: makes run->f its stage of the pipeline.  Local. */
tally_status run_open_stage(tally_run *run);

/* Connects this rank's stage to the pipeline, once the learner is open.  Collective. */
tally_status run_connect_stage(tally_run *run);
void run_close_stage(tally_run *run);

/* After `steps` steps of training: fills the pipeline's totals, and logs them.  Collective. */
tally_status run_log_stages(tally_run *run, uint64_t steps);

#endif
