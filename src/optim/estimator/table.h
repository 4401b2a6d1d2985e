/* table.h — a table of the last gradient of every sample, for SAG and SAGA. */

#ifndef TALLY_OPTIM_ESTIMATOR_TABLE_H
#define TALLY_OPTIM_ESTIMATOR_TABLE_H

#include "tally/estimator.h"

/* The state slots and the open callback of such an estimator, whose close is that of
 * passes.h. */
extern const tally_slot estimator_table_slots[];
tally_status estimator_table_open(tally_estimator *e);

/* n is the size of the training set, `own` the size of this rank's shard. */
typedef struct estimator_change {
    const tally_real *sum; /* over the batch: new gradient - stored gradient */
    tally_real *mean;      /* (1 / n) sum of this rank's table, before that change */
    tally_real one;        /* 1 / n */
    tally_real part;       /* own / (n samples); 0 without samples */
} estimator_change;

/* Puts the gradients of s at `at` into the table; the caller adds one * sum to mean.
 * The first call fills the table from all samples, so it finds no change.  Adds to
 * *score. */
tally_status estimator_table_update(tally_estimator *e, const tally_real *at,
                                    tally_samples s, estimator_change *change,
                                    tally_score *score);

#endif
