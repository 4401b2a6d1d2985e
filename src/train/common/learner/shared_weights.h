/* shared_weights.h — the learners of one process share their weights and shared state. */

#ifndef TALLY_TRAIN_COMMON_LEARNER_SHARED_WEIGHTS_H
#define TALLY_TRAIN_COMMON_LEARNER_SHARED_WEIGHTS_H

#include "train/common/learner/learner.h"

/* Replaces l's initial weights and shared optimizer state by those of its process.
 * Local. */
tally_status shared_weights_join(tally_learner *l, tally_comm *c);
void shared_weights_leave(tally_learner *l);

/* Whether another rank writes them for this one. */
bool shared_weights_is_reader(const tally_learner *l);

/* Returns when they are written.  Collective over the household. */
tally_status shared_weights_wait(const tally_learner *l);

#endif
