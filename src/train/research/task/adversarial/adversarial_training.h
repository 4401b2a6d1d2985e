/* adversarial_training.h — trains and evaluates a network on adversarial examples. */

#ifndef TALLY_TRAIN_RESEARCH_TASK_ADVERSARIAL_ADVERSARIAL_TRAINING_H
#define TALLY_TRAIN_RESEARCH_TASK_ADVERSARIAL_ADVERSARIAL_TRAINING_H

#include "tally/objective.h"

#include "train/research/task/adversarial/adversary.h"

/* From now on `a` perturbs the training batches of the network f, and its evaluation
 * batches while a->scores is set.  f borrows a. */
void tally_adversary_attach(tally_adversary *a, tally_objective *f);

#endif
