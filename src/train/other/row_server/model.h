/* model.h — a network whose table is on the servers, as an objective of its dense layers.
 *
 * The run sees a small model.  Its loss and outputs pull the rows that they need. */

#ifndef TALLY_TRAIN_OTHER_ROW_SERVER_MODEL_H
#define TALLY_TRAIN_OTHER_ROW_SERVER_MODEL_H

#include "train/other/row_server/client.h"

typedef struct served_model {
    tally_objective f;
    tally_objective *net; /* borrowed, as are the buffers of f */
    row_service service;
    served_batch batch;
    /* The optimizer's state, with the lengths of the whole model and without its vectors. */
    tally_state state;
    uint64_t hash; /* of all shards, once training has ended */
} served_model;

/* Close *m also after a failure.  Local. */
tally_status served_model_open(served_model **m, tally_objective *net, tally_comm *c,
                               const char *rule);
void served_model_close(served_model *m);

/* NULL for any other objective. */
served_model *served_model_of(const tally_objective *f);

/* logits: samples × outputs, or NULL. */
tally_status served_model_evaluate(served_model *m, const tally_real *dense,
                                   tally_samples s, tally_real *logits,
                                   tally_score *score);

/* dense <- the servers' weights of the dense layers. */
tally_status served_model_read_dense(served_model *m, tally_real *dense);

#endif
