/* statistics.h — recomputes the statistics of batch normalization for given weights. */

#ifndef TALLY_RUN_TRAINING_STATISTICS_H
#define TALLY_RUN_TRAINING_STATISTICS_H

#include "tally/run.h"

#include "train/common/serving.h"

/* The last result, since one step may be validated, tested and saved. */
typedef struct fitted_statistics {
    tally_real *buffers; /* owned; NULL: there is none */
    uint64_t key;        /* a hash of the step and the weights */
    uint64_t start;      /* of the running statistics, on which the last bits depend */
} fitted_statistics;

/* run->learner->buffers.mean <- the statistics of w, if the running ones were taken at other weights
 * or on a part of the data.  Training is not affected.  serving: NULL if the optimizer's state must not
 * change meanwhile.  Collective over the checkpoint ranks. */
tally_status run_fit_statistics(tally_run *run, const tally_real *w,
                                const trainer_serving *serving);

#endif
