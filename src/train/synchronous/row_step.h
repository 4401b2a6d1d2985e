/* row_step.h — synchronous training in which a step touches only some rows of a table. */

#ifndef TALLY_TRAIN_SYNCHRONOUS_ROW_STEP_H
#define TALLY_TRAIN_SYNCHRONOUS_ROW_STEP_H

#include "train/common/loop/loop.h"

/* Runs the synchronous loop for a learner that updates rows.  Collective. */
tally_status row_step_train(tally_run *run, train_speed speed);

#endif
