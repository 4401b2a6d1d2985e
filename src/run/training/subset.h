/* subset.h — a fixed random subset of a split. */

#ifndef TALLY_RUN_TRAINING_SUBSET_H
#define TALLY_RUN_TRAINING_SUBSET_H

#include "tally/run.h"

/* At most so many samples of a split, always the same ones. */
typedef struct sample_subset {
    tally_sampler sampler;
    tally_split split;
    uint64_t count, total;
} sample_subset;

sample_subset run_subset(const tally_run *run, tally_split split, uint64_t max);
uint64_t run_subset_row(const sample_subset *s, uint64_t i);

#endif
