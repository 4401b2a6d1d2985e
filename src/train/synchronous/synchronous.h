/* synchronous.h — synchronous data-parallel training. */

#ifndef TALLY_TRAIN_SYNCHRONOUS_SYNCHRONOUS_H
#define TALLY_TRAIN_SYNCHRONOUS_SYNCHRONOUS_H

#include "train/common/loop/loop.h"

/* Collective. */
tally_status synchronous_train(tally_run *run, train_speed speed);

#endif
