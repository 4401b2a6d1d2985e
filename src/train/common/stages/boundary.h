/* boundary.h — the quantized messages that cross a layer boundary in one direction.
 *
 * Messages are numbered, and message i uses buffer i mod depth.  Between two layers of one rank
 * a single object is both ends and quantizes alike, so results do not depend on the cut.  All
 * calls are local. */

#ifndef TALLY_TRAIN_COMMON_STAGES_BOUNDARY_H
#define TALLY_TRAIN_COMMON_STAGES_BOUNDARY_H

#include "tally/run.h"

#include "base/allocation.h"
#include "train/common/stages/quantizer.h"
#include "train/other/pipeline/message.h"

typedef struct stage_boundary {
    /* Set before open. */
    tally_comm *comm;
    int peer, tag; /* the peer may be this rank */
    stage_quantizer quantizer;
    size_t depth;
    size_t header_bytes; /* of the caller's own, sent with each message */
    tally_spent *spent;  /* borrowed; encode, wait and decode are added to */

    pipeline_message *messages; /* in the arena, as are the buffers */
    char *buffers;
} stage_boundary;

tally_status stage_boundary_open(stage_boundary *b, tally_arena *arena);

/* Abandons what is under way.  b may be all zeros. */
void stage_boundary_close(stage_boundary *b);

/* The size of one message. */
size_t stage_boundary_bytes(const stage_boundary *b);

/* Starts to send x as message i, once message i - depth has left.  base: NULL to send values;
 * otherwise x - base is sent, and base becomes what the receiver will have. */
tally_status stage_boundary_send(stage_boundary *b, uint64_t i, const void *header,
                                 const tally_real *x, tally_real *base);

/* Posts the receive of message i, in order; message i - depth is no longer needed. */
tally_status stage_boundary_expect(stage_boundary *b, uint64_t i);

/* Waits for message i; x <- base + its values.  base: NULL, or as at the sender; it may be x. */
tally_status stage_boundary_receive(stage_boundary *b, uint64_t i, void *header,
                                    const tally_real *base, tally_real *x);

/* Waits for all sends and posted receives. */
tally_status stage_boundary_flush(stage_boundary *b);

#endif
