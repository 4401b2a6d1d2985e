/* subset.h — a fixed random subset of a split. */

#ifndef TALLY_RUN_TRAINING_SUBSET_H
#define TALLY_RUN_TRAINING_SUBSET_H

#include "tally/run.h"

/* At most so many samples of a split, always the same ones. */
typedef struct sample_subset {
    tally_sampler sampler;
    tally_split split;
    uint64_t count, total;
    int rank;           /* whose share of the split it is drawn from */
    uint64_t first;     /* of a part of a subset */
    uint64_t min_count; /* of all its parts */
    bool is_random;
} sample_subset;

/* A subset of a split for one rank alone.  In block order it is drawn from that rank's
 * share. */
sample_subset run_subset(const tally_run *run, tally_split split, uint64_t max);

/* This rank's part of a subset that the ranks of c divide. */
sample_subset run_subset_part(const tally_run *run, tally_split split, uint64_t max,
                              const tally_comm *c);

uint64_t run_subset_row(const sample_subset *s, uint64_t i);

#endif
