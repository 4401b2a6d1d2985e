/* shared_weights.h — the learners of one process share their weights and shared state. */

#ifndef TALLY_TRAIN_LEARNER_SHARED_WEIGHTS_H
#define TALLY_TRAIN_LEARNER_SHARED_WEIGHTS_H

#include "train/learner/learner.h"

/* Replaces l's initial weights and shared optimizer state by those of its process.
 * Local. */
tally_status learner_household_join(tally_learner *l, tally_comm *c);
void learner_household_leave(tally_learner *l);

/* Whether another rank writes them for this one. */
bool learner_household_lodges(const tally_learner *l);

/* Returns when they are written.  Collective over the household. */
tally_status learner_household_meet(const tally_learner *l);

#endif
