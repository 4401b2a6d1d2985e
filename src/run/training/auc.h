/* auc.h — the area under the ROC curve of a classifier with two classes. */

#ifndef TALLY_RUN_TRAINING_AUC_H
#define TALLY_RUN_TRAINING_AUC_H

#include "tally/comm.h"
#include "tally/model.h"

#include <pthread.h>

typedef struct auc_margins {
    float *at; /* owned; the second logit minus the first */
    size_t count, capacity;
} auc_margins;

/* Wraps a loss and records the logits that it scores, so it needs no pass of its own, and works
 * wherever a trainer computes the last layer.  Starts zeroed. */
typedef struct auc_recorder {
    tally_loss_ops wrapper; /* first: the loss points here */
    const tally_loss_ops *wrapped;
    tally_loss *loss;
    pthread_mutex_t lock;
    auc_margins of_class[2];
} auc_recorder;

/* Local.  auc_stop accepts NULL. */
void auc_start(auc_recorder *r, tally_loss *loss);
void auc_stop(auc_recorder *r);

/* *auc <- that of the samples of all ranks.  NAN if a class has none, or if not exactly `samples` finite
 * outputs were recorded.  is_private: the margins are rounded, and what a rank sends amounts to their
 * histogram.  Collective. */
tally_status auc_compute(auc_recorder *r, tally_comm *c, uint64_t samples,
                         bool is_private, double *auc);

void auc_close(auc_recorder *r);

#endif
