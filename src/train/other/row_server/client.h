/* client.h — pulls and pushes the rows of a working set.  No function is collective. */

#ifndef TALLY_TRAIN_OTHER_ROW_SERVER_CLIENT_H
#define TALLY_TRAIN_OTHER_ROW_SERVER_CLIENT_H

#include "model/sparse/working_set.h"
#include "train/other/row_server/service.h"

/* A working set whose rows are grouped by server.  Starts as {0}. */
typedef struct served_batch {
    tally_working_set set;
    uint32_t *position; /* in the set; those of server k are [first[k], first[k + 1]) */
    size_t *first;
    size_t position_capacity, first_capacity;
} served_batch;

/* Loads the samples, and requests their rows.  kind: ROW_PULL or ROW_QUERY. */
tally_status served_batch_request(served_batch *b, row_service *s, row_link_kind kind,
                                  const tally_objective *net, tally_samples samples);

/* Waits for the rows.  dense <- the weights of the dense layers, unless it is NULL. */
tally_status served_batch_receive(served_batch *b, row_service *s, row_link_kind kind,
                                  tally_real *dense);

/* Sends the gradient of the set and that of the dense layers in a step.  error: the residuals of
 * the whole model, or NULL. */
tally_status served_batch_push(const served_batch *b, row_service *s,
                               const tally_real *dense, uint64_t step,
                               tally_real *error);
void served_batch_close(served_batch *b);

/* values <- a span of one of the whole model's flat vectors (shard.h). */
tally_status row_client_read(row_service *s, size_t vector, tally_span span,
                             tally_real *values);

#endif
