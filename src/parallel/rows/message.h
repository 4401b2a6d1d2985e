/* message.h — messages that list rows of a table, and the links that carry them.
 *
 * Their length depends on the batch, so buffers grow when a message is longer than all before. */

#ifndef TALLY_PARALLEL_ROWS_MESSAGE_H
#define TALLY_PARALLEL_ROWS_MESSAGE_H

#include "tally/comm.h"

#include "base/scalar.h"

/* The row numbers are followed by the payload. */
typedef struct row_message {
    uint64_t bytes, count; /* of the whole message; of its rows */
    uint64_t ticket;       /* in a reply of a server: the next batch of the worker */
    uint32_t row[];
} row_message;

static inline size_t row_message_header_bytes(size_t count)
{
    return tally_round_up(sizeof(row_message) + count * sizeof(uint32_t), 16);
}

static inline void *row_message_payload(row_message *m)
{
    return (char *)m + row_message_header_bytes(m->count);
}

/* Starts as {0}; its owner frees the message. */
typedef struct row_buffer {
    row_message *message;
    size_t capacity;
} row_buffer;

/* Begins a message, whose rows and payload the caller writes. */
tally_status row_buffer_begin(row_buffer *b, size_t count, size_t payload_bytes);

enum { ROW_LINK_REQUESTS = 3 };

/* Both directions between two ranks, with one message at a time in each.  The peer may be this
 * rank, which then reads the sender's buffer. */
typedef struct row_link {
    tally_comm *comm;
    int peer, tag;
    tally_request *requests; /* of a task, which waits for them */

    row_buffer in, out;
    size_t peer_capacity;
    row_message *own;
    bool listens;
} row_link;

/* m stays unchanged while the link is sending. */
tally_status row_link_send(row_link *l, row_message *m);
bool row_link_is_sending(const row_link *l);

/* Expects a message; the last one becomes invalid. */
tally_status row_link_listen(row_link *l);

/* *m <- the expected message, or NULL if it has not arrived.  Never waits. */
tally_status row_link_peek(row_link *l, row_message **m);
void row_link_close(row_link *l);

/* For the start of a task's advance: tests its requests, if the communicator has not. */
tally_status row_links_test(tally_task *t);

#endif
