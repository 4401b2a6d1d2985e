/* message.c — messages that list rows of a table, and the links that carry them.
 *
 * A sender tracks the capacity of its peer's buffer.  Ahead of a longer message it sends only
 * the length, from which both compute the new capacity. */

#include "parallel/rows/message.h"

#include "comm/comm.h"

#include <stdlib.h>
#include <string.h>

enum { RECEIVE, LENGTH, SEND };

static size_t capacity_for(size_t bytes)
{
    return bytes + bytes / 4 + 1024;
}

static tally_status reserve(row_buffer *b, size_t bytes)
{
    if (bytes <= b->capacity) return TALLY_OK;
    free(b->message);
    b->message = malloc(capacity_for(bytes));
    b->capacity = b->message ? capacity_for(bytes) : 0;
    if (b->message) return TALLY_OK;
    return TALLY_FAIL(MEMORY, "no memory for a message of %zu bytes", bytes);
}

tally_status row_buffer_begin(row_buffer *b, size_t count, size_t payload_bytes)
{
    const size_t header = row_message_header_bytes(count);

    TALLY_TRY(reserve(b, header + payload_bytes));
    memset(b->message, 0, header);
    b->message->bytes = header + payload_bytes;
    b->message->count = count;
    return TALLY_OK;
}

tally_status row_link_send(row_link *l, row_message *m)
{
    if (l->peer == l->comm->rank) {
        l->own = m;
        return TALLY_OK;
    }
    if (m->bytes > tally_max(l->peer_capacity, capacity_for(sizeof *m))) {
        l->peer_capacity = capacity_for(m->bytes);
        TALLY_TRY(tally_isend(l->comm, l->peer, l->tag, &m->bytes, sizeof m->bytes,
                              &l->requests[LENGTH]));
    }
    return tally_isend(l->comm, l->peer, l->tag, m, m->bytes, &l->requests[SEND]);
}

bool row_link_is_sending(const row_link *l)
{
    return l->requests[LENGTH].active || l->requests[SEND].active;
}

static tally_status receive(row_link *l, size_t bytes)
{
    TALLY_TRY(reserve(&l->in, bytes));
    l->listens = true;
    return tally_irecv(l->comm, l->peer, l->tag, l->in.message, l->in.capacity,
                       &l->requests[RECEIVE]);
}

tally_status row_link_listen(row_link *l)
{
    l->own = NULL;
    return l->peer == l->comm->rank ? TALLY_OK : receive(l, sizeof(row_message));
}

tally_status row_link_peek(row_link *l, row_message **m)
{
    *m = l->own;
    if (!l->listens || l->requests[RECEIVE].active) return TALLY_OK;
    if (l->requests[RECEIVE].bytes < sizeof(row_message))
        return receive(l, l->in.message->bytes);
    *m = l->in.message;
    return TALLY_OK;
}

void row_link_close(row_link *l)
{
    free(l->in.message);
    free(l->out.message);
}

tally_status row_links_test(tally_task *t)
{
    bool busy;

    for (const tally_task *other = t->comm->tasks; other; other = other->next)
        if (other->spins)
            return tally_requests_test(t->comm, t->requests, t->request_count, &busy);
    return TALLY_OK;
}
