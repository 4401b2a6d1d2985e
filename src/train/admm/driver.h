/* driver.h — the state of trainer admm in a run, and its training loop. */

#ifndef TALLY_TRAIN_ADMM_DRIVER_H
#define TALLY_TRAIN_ADMM_DRIVER_H

#include "train/admm/admm.h"
#include "train/common/stages/model.h"
#include "train/pace.h"

/* All of a rank's run; run->held. */
typedef struct admm_driver {
    admm a;
    admm_options options; /* the run's, and what the method has where it says none */
    admm_growth plan;
    size_t stage; /* of the plan */
    admm_reports reports;
    trainer_pace pace;
    tally_record_fold times; /* the maximum at a barrier, which must not allocate */
    /* The run's own, before a program may have replaced it. */
    tally_status (*after_step)(tally_run *, const tally_score *, double, bool);
    bool may_lag;      /* an iteration may be reported after the next */
    double loss;       /* of the network, when it was last measured; NAN: not yet */
    uint64_t max_rows; /* of an evaluation */
    stage_model model;
    size_t first_layer[ADMM_LAYERS_MOST + 1]; /* of each group */
} admm_driver;

/* For a run whose network is only described: sets the steps, as opening the trainer does.  Local. */
tally_status admm_describe(tally_run *run);

/* Whether this rank was slower than trainer.nap_flops.  False for a run of another trainer. */
bool admm_is_late(const tally_run *run);

/* The trainer's train, and the run's snapshot and score.  Collective. */
tally_status admm_train(tally_run *run);
tally_status admm_snapshot(tally_run *run);
tally_status admm_score(tally_run *run, tally_split split, tally_score *score);

#endif
