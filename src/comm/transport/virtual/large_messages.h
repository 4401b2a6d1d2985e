/* large_messages.h — moves the messages that exceed the staging memory of a fault-tolerant
 * process, a chunk at a time.
 *
 * The caller holds the process lock in every call but close. */

#ifndef TALLY_COMM_TRANSPORT_VIRTUAL_LARGE_MESSAGES_H
#define TALLY_COMM_TRANSPORT_VIRTUAL_LARGE_MESSAGES_H

#include "comm/transport/virtual/mux.h"

/* Starts as {.mux = ...}. */
typedef struct large_messages {
    tally_mux *mux;                         /* borrowed */
    struct large_message *sends, *receives; /* owned; oldest first */
    struct large_message *spare;            /* owned; for reuse */
    int32_t last_id;
} large_messages;

/* Sends the envelope with a negative ticket.  `letter` completes when data may be reused. */
tally_status large_messages_send(large_messages *m, int process,
                                 tally_envelope envelope, const void *data,
                                 tally_letter *letter);

/* Fetches the message of a negative ticket, as tally_mux_fetch does. */
tally_status large_messages_fetch(large_messages *m, int process, int ticket, void *to,
                                  size_t bytes, tally_letter *letter);

/* Handles an envelope whose destination is negative. */
tally_status large_messages_deliver(large_messages *m, const tally_envelope *envelope,
                                    int process, const void *data);

/* Call when the multiplexer completes a request.  *done <- false if it lacks further chunks. */
tally_status large_messages_advance(large_messages *m, const tally_letter *letter,
                                    bool *done);

void large_messages_cancel(large_messages *m, const tally_letter *letter);
void large_messages_close(large_messages *m);

#endif
