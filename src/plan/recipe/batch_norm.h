/* batch_norm.h — the samples that batch normalization gets under a set of options. */

#ifndef TALLY_PLAN_RECIPE_BATCH_NORM_H
#define TALLY_PLAN_RECIPE_BATCH_NORM_H

#include "plan/facts.h"

enum { MIN_VALUES_WITHOUT_WARNING = 4, PREFERRED_VALUES = 8 };

bool batch_norm_takes_single_samples(const tally_config *o);

/* The samples that a rank passes through the model at once. */
uint64_t batch_norm_samples(const tally_config *o, uint64_t rows, uint64_t workers);

/* Whether the replicas of a synchronous trainer can share their statistics under these options. */
bool batch_norm_method_shares(const tally_config *o);

/* The smallest micro-batch with enough of them that divides a rank's batch; or all of that batch. */
uint64_t batch_norm_merged_size(const tally_config *o, uint64_t values);

/* Whether the statistics of one rank's micro-batch are good enough to train with. */
bool batch_norm_may_be_local(const tally_config *o, const batch_norm_facts *f,
                             uint64_t rows, int workers);

#endif
