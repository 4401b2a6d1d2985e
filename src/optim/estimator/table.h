/* table.h — the last gradient of each row, for estimators that replace them one by one. */

#ifndef TALLY_OPTIM_ESTIMATOR_TABLE_H
#define TALLY_OPTIM_ESTIMATOR_TABLE_H

#include "tally/estimator.h"

/* What such an estimator keeps, and how it opens and closes. */
extern const tally_slot estimator_table_slots[];
tally_status estimator_table_open(tally_estimator *e);
void estimator_table_close(tally_estimator *e);

/* Of n rows on all ranks, `own` on this one. */
typedef struct estimator_change {
    const tally_real *sum; /* over the samples: gradient now - gradient in the table */
    tally_real *mean;      /* (1 / n) sum of this rank's table, without that change */
    tally_real one;        /* 1 / n */
    tally_real part;       /* own / (n samples); 0 without samples */
} estimator_change;

/* Puts the gradients of s at `at` into the table; the caller adds one * sum to mean.
 * The first call asks every row, and finds no change.  Adds to *score. */
tally_status estimator_table_update(tally_estimator *e, const tally_real *at,
                                    tally_samples s, estimator_change *change,
                                    tally_score *score);

#endif
