/* service.h — the server of a rank, and its links to the servers of all ranks.
 *
 * It is a task of the communicator, so it answers whenever its rank polls or waits for a
 * collective, and from the progress thread.  Any rank can thus pull at any time. */

#ifndef TALLY_TRAIN_OTHER_ROW_SERVER_SERVICE_H
#define TALLY_TRAIN_OTHER_ROW_SERVER_SERVICE_H

#include "parallel/rows/coder.h"
#include "train/other/row_server/shard.h"

/* A request's kind is followed by that of its reply.  Queries serve evaluation and checkpoints,
 * whose bytes are counted apart. */
typedef enum row_link_kind {
    ROW_PULL,
    ROW_PULL_REPLY,
    ROW_QUERY,
    ROW_QUERY_REPLY,
    ROW_PUSH,
    ROW_SIZE,
    ROW_LINK_KINDS
} row_link_kind;

/* The payload of a query that has no rows, but asks for the server's part of a flat vector. */
typedef struct row_span_query {
    size_t vector;
    tally_span span;
} row_span_query;

/* The compressors of a server or of a worker, which may run on different threads. */
typedef struct row_coders {
    row_coder push, reply;
    row_buffer decoded;
} row_coders;

typedef struct row_service {
    tally_task task;
    table_shard shard;
    row_link *links[ROW_LINK_KINDS]; /* each by rank */
    row_message **replies;           /* by rank, after row_service_await_replies */
    uint64_t next_batch;             /* the ticket of the next reply to a pull */
    bool is_started;
    bool has_sent_size; /* of the full sum */
    row_coders server, worker;

    tally_task waiter;
    row_link_kind awaited;
    uint64_t awaited_pushes;
    tally_arena arena;
} row_service;

/* s is zeroed, and stays where it is.  Close it also after a failure.  Local, as is all below. */
tally_status row_service_open(row_service *s, tally_comm *c, const tally_layout *model,
                              const char *rule);
void row_service_close(row_service *s);

/* The compressor of the weights in a reply to a pull, given that of the pushes. */
const char *row_service_reply_codec(const char *codec);

/* Compresses pushes and replies; before the first of them. */
tally_status row_service_compress(row_service *s, const char *codec, uint64_t seed);

/* From here on the shard belongs to the task. */
tally_status row_service_start(row_service *s);

/* While no rank trains: the steps so far. */
void row_service_set_step(row_service *s, uint64_t step);

/* Sends the `out` buffer of each link of that kind. */
tally_status row_service_send(row_service *s, row_link_kind kind);
tally_status row_service_await_replies(row_service *s, row_link_kind kind);

/* Waits until this rank's pushes have left, and its server has applied `pushes` since step 0. */
tally_status row_service_await_pushes(row_service *s, uint64_t pushes);

#endif
