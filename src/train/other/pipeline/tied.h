/* tied.h — tensors that two stages use, such as an embedding and the output layer. */

#ifndef TALLY_TRAIN_OTHER_PIPELINE_TIED_H
#define TALLY_TRAIN_OTHER_PIPELINE_TIED_H

#include "tally/comm.h"

#include "base/allocation.h"
#include "model/stage/partition.h"
#include "train/other/pipeline/message.h"

typedef struct tied_tensor {
    int peer;
    bool is_own;
    tally_span span;      /* in this stage's weights if it is own, else in `weights` */
    tally_real *received; /* the peer's gradient of an own tensor */
    pipeline_message weights, gradient;
} tied_tensor;

typedef struct pipeline_tied {
    tied_tensor *at; /* in the arena, as are all vectors */
    size_t count;
    tally_real *weights, *gradient; /* of the tensors of earlier stages */
    size_t pending;             /* the own gradient lacks a peer's part below this */
    tally_comm *comm;           /* borrowed; set before the first request */
    uint64_t sent[TALLY_LINKS]; /* bytes, during training */
} pipeline_tied;

/* All calls are local. */
tally_status pipeline_tied_open(pipeline_tied *t, tally_arena *arena,
                                const tally_net *net, const net_partition *p,
                                size_t stage);
void pipeline_tied_close(pipeline_tied *t);

/* A request at w begins: sends the own tensors, and waits for those of earlier stages. */
tally_status pipeline_tied_begin(pipeline_tied *t, const tally_real *w, bool training);

/* It ends: sends t->gradient to its owners, and adds to g what later stages have sent.
 * g: NULL after an evaluation. */
tally_status pipeline_tied_end(pipeline_tied *t, tally_real *g);

#endif
