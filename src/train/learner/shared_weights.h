/* shared_weights.h — the learners of one process, with weights and shared state in common. */

#ifndef TALLY_TRAIN_LEARNER_SHARED_WEIGHTS_H
#define TALLY_TRAIN_LEARNER_SHARED_WEIGHTS_H

#include "train/learner/learner.h"

/* l, which has its first weights, gives them up for those of its process; likewise the shared
 * state of its rule.  Local. */
tally_status learner_household_join(tally_learner *l, tally_comm *c);
void learner_household_leave(tally_learner *l);

/* Whether another rank writes them for this one. */
bool learner_household_lodges(const tally_learner *l);

/* Returns when they are written.  Collective over the household. */
tally_status learner_household_meet(const tally_learner *l);

#endif
