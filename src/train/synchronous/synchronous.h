/* synchronous.h — synchronous data-parallel training. */

#ifndef TALLY_TRAIN_SYNCHRONOUS_SYNCHRONOUS_H
#define TALLY_TRAIN_SYNCHRONOUS_SYNCHRONOUS_H

#include "train/common/loop/loop.h"

/* Collective. */
tally_status synchronous_train(tally_run *run, train_speed speed);

/* row_step.c: the same for a learner that updates rows. */
tally_status row_step_train(tally_run *run, train_speed speed);

#endif
