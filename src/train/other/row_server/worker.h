/* worker.h — the asynchronous loop of a rank, from one meeting of all ranks to the next. */

#ifndef TALLY_TRAIN_OTHER_ROW_SERVER_WORKER_H
#define TALLY_TRAIN_OTHER_ROW_SERVER_WORKER_H

#include "tally/run.h"

#include "train/common/batch.h"
#include "train/other/row_server/model.h"

typedef struct row_server_options {
    double flops, nap;
    bool prefetch;
    uint64_t round;
} row_server_options;

/* A score whose fields can be summed over ranks as one array. */
typedef struct row_step_score {
    double loss_sum, correct, count;
} row_step_score;

typedef struct row_worker {
    /* Borrowed. */
    const row_server_options *options;
    served_model *model;
    const tally_sampler *sampler;
    const batch_weighting *weighting;
    tally_real *dense;      /* the weights of the dense layers */
    const tally_clip *clip; /* of this worker's gradients; or NULL */
    tally_real *error;      /* the residuals of compression; or NULL */
    bool keeps_part;        /* it computes only its own part of each step */

    uint64_t pushes;
    double gradient_seconds; /* so far */
    double norm;             /* that the clip has measured last */
    tally_real *gradient;
    uint64_t *samples;
    served_batch batches[2];
} row_worker;

/* Local. */
tally_status row_worker_open(row_worker *w);
void row_worker_close(row_worker *w);

/* Computes batches of the steps [first, end), and serves until its shard has all their gradients.
 * Adds to the score of each step.  Collective. */
tally_status row_worker_train(row_worker *w, uint64_t first, uint64_t end,
                              row_step_score *scores);

#endif
