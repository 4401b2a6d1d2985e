/* local.h — training by local steps: local SGD, gossip and federated averaging. */

#ifndef TALLY_TRAIN_OTHER_LOCAL_LOCAL_H
#define TALLY_TRAIN_OTHER_LOCAL_LOCAL_H

#include "train/common/loop/loop.h"

/* The run's mix is one with local steps.  Collective. */
tally_status local_train(tally_run *run, train_speed speed);

#endif
