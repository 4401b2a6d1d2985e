/* lockstep.h — trainer lockstep under the name of a task: --trainer meta. */

#ifndef TALLY_TRAIN_SYNCHRONOUS_LOCKSTEP_H
#define TALLY_TRAIN_SYNCHRONOUS_LOCKSTEP_H

#include "train/common/loop/loop.h"
#include "train/trainer.h"

/* Reads no run->trainer_options, which are the task's. */
tally_status lockstep_train_with_defaults(tally_run *run);

/* The fields of such a trainer's table, other than `about`. */
#define LOCKSTEP_WITH_DEFAULTS                                                         \
    .traits = TALLY_EXCHANGES | TALLY_STEPS_BY_RULE | TALLY_LEARNS,                    \
    .open = train_loop_open_state, .train = lockstep_train_with_defaults

#endif
