/* link.h — one end of the connection between neighboring stages.
 *
 * Activations go one way and their gradients the other.  Micro-batch i uses buffer
 * i mod depth in each direction. */

#ifndef TALLY_TRAIN_OTHER_PIPELINE_LINK_H
#define TALLY_TRAIN_OTHER_PIPELINE_LINK_H

#include "tally/codec.h"
#include "tally/ledger.h"

#include "base/allocation.h"
#include "train/other/pipeline/message.h"

typedef struct link_buffer {
    pipeline_message message;
    tally_real *values;
    void *encoded; /* NULL without compression */
} link_buffer;

typedef struct pipeline_link {
    /* Set before open. */
    int peer;
    size_t depth; /* 0: there is no link */
    size_t width; /* values of a row */

    /* Set before each request. */
    tally_comm *comm;
    bool training; /* evaluation is not compressed, and not counted */
    uint64_t step;

    link_buffer *in, *out; /* in the arena, as are their contents */
    tally_codec codec;     /* no ops: values travel as they are */
    size_t most;           /* values of a buffer */
    tally_entry sent;      /* during training */
} pipeline_link;

/* codec: a spec.  stream: as in tally_codec_open.  All calls are local. */
tally_status pipeline_link_open(pipeline_link *l, tally_arena *arena, size_t rows,
                                const char *codec, uint64_t seed, uint64_t stream);
void pipeline_link_close(pipeline_link *l);

/* Posts the receive of micro-batch i; micro-batch i - depth must no longer be needed. */
tally_status pipeline_link_expect(pipeline_link *l, size_t i);

/* Waits for it, and decodes it to pipeline_link_input. */
tally_status pipeline_link_receive(pipeline_link *l, size_t i, size_t rows);

static inline const tally_real *pipeline_link_input(const pipeline_link *l, size_t i)
{
    return l->depth ? l->in[i % l->depth].values : NULL;
}

/* *values <- where to write micro-batch i, once its predecessor there has left. */
tally_status pipeline_link_reserve(pipeline_link *l, size_t i, tally_real **values);
tally_status pipeline_link_send(pipeline_link *l, size_t i, size_t rows);

/* Waits until all that was sent has left. */
tally_status pipeline_link_flush(pipeline_link *l);

#endif
