/* calibration.h — fits the factor on a classifier's outputs that calibrates its probabilities. */

#ifndef TALLY_TRAIN_COMMON_STAGES_CALIBRATION_H
#define TALLY_TRAIN_COMMON_STAGES_CALIBRATION_H

#include "train/common/stages/evaluate.h"

enum { CALIBRATION_ROWS = 4096 }; /* at most */

/* Opens the sums over the ranks, which tally_fold_close closes.  Local. */
tally_status calibration_open(tally_record_fold *sums, tally_comm *comm);

/* The factor is the same on all ranks.  Collective. */
tally_status calibration_fit(tally_record_fold *sums, stage_evaluator *e,
                             tally_split split, tally_real *factor);

#endif
