/* shared_batch.h — a rank's part of a batch whose gradient all replicas compute together. */

#ifndef TALLY_TRAIN_COMMON_LOOP_SHARED_BATCH_H
#define TALLY_TRAIN_COMMON_LOOP_SHARED_BATCH_H

#include "train/common/learner/batch_statistics.h"
#include "train/common/loop/loop.h"

/* Opens the peers for sums inside a gradient, as in synchronized batch normalization. */
void train_loop_open_peers(train_loop *l, learner_peers *peers);

/* The batch of train_loop_batch, with the peers that share its statistics. */
tally_samples train_loop_shared_batch(train_loop *l, uint64_t step,
                                      learner_peers *peers);

#endif
