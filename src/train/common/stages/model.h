/* model.h — the model that a run evaluates and saves, while each stage updates its own layers. */

#ifndef TALLY_TRAIN_COMMON_STAGES_MODEL_H
#define TALLY_TRAIN_COMMON_STAGES_MODEL_H

#include "train/common/stages/evaluate.h"

typedef struct stage_model {
    /* The trainer sets these, and zeroes the rest.  `share` copies each stage's layers to all ranks.
     * `refit` is optional: it replaces the last layer on stage_last_rank. */
    stage_evaluator evaluator;
    tally_run *run;
    tally_status (*share)(tally_run *run);
    tally_status (*refit)(tally_run *run);

    tally_real
        *last; /* the last layer in the run's weights; NULL: it stays as trained */
    tally_real *
        unscaled; /* borrowed state: its `count` values as trained, and then its factor or 0 */
    size_t count;
    tally_record_fold sums;
    bool is_unshared, is_uncalibrated;
} stage_model;

/* Calibrates the model if it gives probabilities, after `refit`.  slot: of the trainer's state, shared and of its own
 * length.  Local. */
tally_status stage_model_open_calibration(stage_model *m, size_t slot);
void stage_model_close(stage_model *m);

/* The trainer calls this before each step, and then finds the last layer as it has left it.  Local. */
void stage_model_begin_update(stage_model *m);

/* All ranks get the calibrated model.  Collective. */
tally_status stage_model_snapshot(stage_model *m);

/* Scores the calibrated model if max_rows is UINT64_MAX, and otherwise the weights as they are.  Collective. */
tally_status stage_model_score(stage_model *m, tally_split split, uint64_t max_rows,
                               tally_score *score);

#endif
