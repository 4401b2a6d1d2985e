/* messenger.c — messages that are matched by group and call instead of by MPI tag.
 *
 * A message is a header, which carries the signature of its call, and a payload.  A short
 * payload travels with the header; a long one follows on a second tag and is received
 * straight into the caller's buffer.  So groups need no communicator of their own, tags
 * have any value, and calls that differ between ranks are found by the first message.
 *
 * Headers of one sender arrive in order, and so do its payloads.  A payload without a
 * matching receive stays with its sender, unless a later payload of that sender is needed:
 * then it is received into a temporary buffer first.
 *
 * The last header that a rank sends says that it has left.  A receive from that rank which
 * is unmatched by then can never finish. */

#include "comm/process_group/messenger.h"

#include "base/allocation.h"
#include "comm/tags.h"

#include <math.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

typedef enum purpose { DATA, FAILURE, GOODBYE } purpose;

typedef struct packet {
    tally_pg_signature signature;
    uint64_t bytes;
    uint32_t purpose, status;
    char payload[TALLY_MESSENGER_INLINE];
} packet;

/* A send, an unmatched receive, or a header that has arrived. */
typedef struct tally_pg_message {
    struct tally_pg_message *next;
    tally_request header_request, payload_request;
    tally_transfers *owner; /* NULL: a notice, or an arrival that is not matched yet */
    int peer;
    void *data;    /* the owner's buffer */
    void *copy;    /* owned: the payload of an arrival that was received unmatched */
    bool accepted; /* of an arrival: its payload is here or being received */
    packet packet;
} message;

/* ---- lists ---- */

static void append(tally_message_list *list, message *x)
{
    x->next = NULL;
    *list->end = x;
    list->end = &x->next;
}

static void discard(tally_messenger *m, message *x)
{
    tally_abandon(m->comm, &x->header_request);
    tally_abandon(m->comm, &x->payload_request);
    free(x->copy);
    free(x);
}

static void remove_at(tally_messenger *m, tally_message_list *list, message **at)
{
    message *x = *at;

    *at = x->next;
    if (!x->next) list->end = at;
    discard(m, x);
}

static void clear(tally_messenger *m, tally_message_list *list)
{
    while (list->first)
        remove_at(m, list, &list->first);
}

/* ---- failures ---- */

static void record(tally_messenger *m, tally_status status, const char *text)
{
    if (m->failure) return;
    m->failure = status;
    snprintf(m->failure_text, sizeof m->failure_text, "%s", text);
}

/* Returns whether a call of the transport succeeded. */
static bool check(tally_messenger *m, tally_status status)
{
    if (!status) return true;
    m->broken = true;
    record(m, status, tally_error_sentence());
    return false;
}

static void *allocate(tally_messenger *m, size_t bytes)
{
    void *memory = malloc(bytes);

    if (!memory)
        check(m, TALLY_FAIL(MEMORY, "no memory for a message of %zu bytes", bytes));
    return memory;
}

static message *new_message(tally_messenger *m, tally_transfers *t, int peer,
                            tally_pg_buffer buffer)
{
    message *x = allocate(m, sizeof *x);

    if (!x) return NULL;
    memset(x, 0, offsetof(message, packet.payload));
    x->owner = t;
    x->peer = peer;
    x->data = buffer.data;
    x->packet.bytes = buffer.bytes;
    if (t) x->packet.signature = t->signature;
    return x;
}

/* ---- sending ---- */

static bool is_inline(const message *x)
{
    return x->packet.bytes <= TALLY_MESSENGER_INLINE;
}

static void post(tally_messenger *m, message *x)
{
    size_t bytes = x->packet.bytes, attached = is_inline(x) ? bytes : 0;

    append(&m->sends, x);
    if (attached) memcpy(x->packet.payload, x->data, attached);
    if (check(m,
              tally_isend(m->comm, x->peer, GROUP_HEADER_TAG, &x->packet,
                          offsetof(packet, payload) + attached, &x->header_request)) &&
        !is_inline(x))
        check(m, tally_isend(m->comm, x->peer, GROUP_PAYLOAD_TAG, x->data, bytes,
                             &x->payload_request));
}

static void notify_all(tally_messenger *m, purpose why, tally_pg_buffer text)
{
    for (int r = 0; r < m->comm->size && !m->broken; r++) {
        message *x = r == m->comm->rank ? NULL : new_message(m, NULL, r, text);

        if (!x) continue;
        x->packet.purpose = why;
        x->packet.status = (uint32_t)m->failure;
        post(m, x);
    }
}

void tally_messenger_fail(tally_messenger *m, tally_status status, const char *format,
                          ...)
{
    va_list arguments;

    if (m->failure) return;
    m->failure = status;
    va_start(arguments, format);
    vsnprintf(m->failure_text, sizeof m->failure_text, format, arguments);
    va_end(arguments);
    if (!m->leaving)
        notify_all(m, FAILURE,
                   (tally_pg_buffer){m->failure_text, strlen(m->failure_text) + 1});
}

void tally_messenger_send(tally_messenger *m, tally_transfers *t, int to,
                          tally_pg_buffer buffer)
{
    char call[TALLY_PG_SIGNATURE_TEXT];

    t->pending++;
    if (m->has_left[to]) {
        tally_pg_signature_print(&t->signature, call);
        tally_messenger_fail(m, TALLY_NETWORK,
                             "rank %d has exited, but rank %d needs it for %s", to,
                             m->comm->rank, call);
    }
    message *x = m->failure ? NULL : new_message(m, t, to, buffer);
    if (x) post(m, x);
}

/* ---- receiving ---- */

static void accept_into(tally_messenger *m, message *x, void *data)
{
    x->accepted = true;
    check(m, tally_irecv(m->comm, x->peer, GROUP_PAYLOAD_TAG, data, x->packet.bytes,
                         &x->payload_request));
}

static void accept_copy(tally_messenger *m, message *x)
{
    if (!x->accepted && (x->copy = allocate(m, x->packet.bytes)))
        accept_into(m, x, x->copy);
}

static bool matches(const message *receive, const message *arrival)
{
    const tally_pg_signature *a = &receive->packet.signature,
                             *b = &arrival->packet.signature;

    return !arrival->owner &&
           (receive->peer == arrival->peer || receive->peer == TALLY_ANY) &&
           a->context == b->context && a->key == b->key &&
           a->is_collective == b->is_collective;
}

static bool agrees(tally_messenger *m, const message *receive, const message *arrival)
{
    const packet *mine = &receive->packet, *theirs = &arrival->packet;
    bool same =
        !mine->signature.is_collective ||
        memcmp(&mine->signature, &theirs->signature, sizeof mine->signature) == 0;
    char my_call[TALLY_PG_SIGNATURE_TEXT], their_call[TALLY_PG_SIGNATURE_TEXT];

    if (same && mine->bytes == theirs->bytes) return true;
    tally_pg_signature_print(&mine->signature, my_call);
    tally_pg_signature_print(&theirs->signature, their_call);
    if (same)
        tally_messenger_fail(m, TALLY_MISMATCH,
                             "%s: rank %d sent %llu bytes, but rank %d expects %llu",
                             my_call, arrival->peer, (unsigned long long)theirs->bytes,
                             m->comm->rank, (unsigned long long)mine->bytes);
    else
        tally_messenger_fail(
            m, TALLY_MISMATCH,
            "collective %lld of a group differs between ranks: rank %d "
            "called %s, rank %d called %s",
            (long long)mine->signature.key, m->comm->rank, my_call, arrival->peer,
            their_call);
    return false;
}

static void match(tally_messenger *m, const message *receive, message *arrival)
{
    if (!agrees(m, receive, arrival)) return;
    arrival->owner = receive->owner;
    arrival->data = receive->data;
    if (arrival->accepted) return;
    for (message *x = m->arrivals.first; x != arrival; x = x->next)
        if (x->peer == arrival->peer) accept_copy(m, x);
    if (!m->broken) accept_into(m, arrival, arrival->data);
}

void tally_messenger_receive(tally_messenger *m, tally_transfers *t, int from,
                             tally_pg_buffer buffer)
{
    t->pending++;
    message *x = new_message(m, t, from, buffer), *arrival = m->arrivals.first;

    if (!x) return;
    while (arrival && !matches(x, arrival))
        arrival = arrival->next;
    if (!arrival) {
        append(&m->receives, x);
        return;
    }
    match(m, x, arrival);
    free(x);
}

static void take_data(tally_messenger *m, message *x)
{
    message **at = &m->receives.first;

    x->accepted = is_inline(x);
    append(&m->arrivals, x);
    while (*at && !matches(*at, x))
        at = &(*at)->next;
    if (*at && !m->failure) {
        match(m, *at, x);
        remove_at(m, &m->receives, at);
    }
    if (m->leaving) accept_copy(m, x);
}

static void listen(tally_messenger *m)
{
    message *x = m->incoming = new_message(m, NULL, TALLY_ANY, (tally_pg_buffer){0});

    if (x)
        check(m, tally_irecv(m->comm, TALLY_ANY, GROUP_HEADER_TAG, &x->packet,
                             sizeof x->packet, &x->header_request));
}

static void take_header(tally_messenger *m, int from)
{
    message *x = m->incoming;

    x->peer = from;
    listen(m);
    if (x->packet.purpose == DATA) {
        take_data(m, x);
        return;
    }
    if (x->packet.purpose == FAILURE) {
        if (!m->failure) m->failed_elsewhere = true;
        record(m, (tally_status)x->packet.status, x->packet.payload);
    } else {
        m->has_left[from] = true;
        m->left_count++;
    }
    free(x);
}

/* ---- progress ---- */

static bool is_active(const message *x)
{
    return x->header_request.active || x->payload_request.active;
}

static void retire(tally_messenger *m)
{
    for (message **at = &m->sends.first, *x; (x = *at);) {
        if (is_active(x)) {
            at = &x->next;
            continue;
        }
        if (x->owner) x->owner->pending--;
        remove_at(m, &m->sends, at);
    }
    for (message **at = &m->arrivals.first, *x; (x = *at);) {
        if (!x->owner || is_active(x)) {
            at = &x->next;
            continue;
        }
        if (x->copy || (is_inline(x) && x->packet.bytes))
            memcpy(x->data, x->copy ? x->copy : x->packet.payload, x->packet.bytes);
        x->owner->pending--;
        x->owner->source = x->peer;
        remove_at(m, &m->arrivals, at);
    }
}

static void add_request(tally_messenger *m, tally_request *r, size_t *count)
{
    if (r->active && check(m, tally_array_reserve(&m->requests, &m->request_capacity,
                                                  *count + 1, sizeof(tally_request *))))
        m->requests[(*count)++] = r;
}

static size_t collect_requests(tally_messenger *m)
{
    size_t count = 0;

    add_request(m, &m->incoming->header_request, &count);
    for (message *x = m->sends.first; x; x = x->next) {
        add_request(m, &x->header_request, &count);
        add_request(m, &x->payload_request, &count);
    }
    for (message *x = m->arrivals.first; x; x = x->next)
        add_request(m, &x->payload_request, &count);
    return count;
}

void tally_messenger_poll(tally_messenger *m, double deadline)
{
    while (!m->broken) {
        size_t count = collect_requests(m);
        tally_note note;
        int which;

        if (!check(m, tally_wait_some(m->comm, m->requests, count, deadline, &which,
                                      &note)))
            return;
        if (which < 0) break;
        deadline = -(double)INFINITY;
        if (which == 0) take_header(m, note.peer);
    }
    if (!m->broken) retire(m);
}

int tally_messenger_awaited(const tally_messenger *m, const tally_transfers *t,
                            bool *never)
{
    const tally_message_list *lists[] = {&m->receives, &m->arrivals, &m->sends};
    int peer = t->awaited;

    *never = false;
    for (size_t k = 0; k < 3 && peer == TALLY_ANY; k++)
        for (const message *x = lists[k]->first; x && !*never; x = x->next) {
            if (x->owner != t || x->peer == TALLY_ANY) continue;
            *never = k == 0 && m->has_left[x->peer];
            if (*never || peer == TALLY_ANY) peer = x->peer;
        }
    return peer;
}

/* ---- start and end ---- */

tally_status tally_messenger_open(tally_messenger *m, tally_comm *c)
{
    *m = (tally_messenger){.comm = c,
                           .sends.end = &m->sends.first,
                           .receives.end = &m->receives.first,
                           .arrivals.end = &m->arrivals.first};
    m->has_left = calloc((size_t)c->size, sizeof *m->has_left);
    if (!m->has_left) return TALLY_FAIL(MEMORY, "no memory for %d ranks", c->size);
    listen(m);
    return m->failure;
}

void tally_messenger_leave(tally_messenger *m)
{
    if (m->leaving) return;
    m->leaving = true;
    clear(m, &m->receives);
    for (message *x = m->arrivals.first; x; x = x->next)
        accept_copy(m, x);
    notify_all(m, GOODBYE, (tally_pg_buffer){0});
}

uint64_t tally_messenger_bytes_in_flight(const tally_messenger *m)
{
    const tally_message_list *lists[] = {&m->sends, &m->arrivals};
    uint64_t bytes = 0;

    for (size_t k = 0; k < 2; k++)
        for (const message *x = lists[k]->first; x; x = x->next)
            if (x->payload_request.active) bytes += x->packet.bytes;
    return bytes;
}

bool tally_messenger_is_idle(const tally_messenger *m)
{
    for (const message *x = m->arrivals.first; x; x = x->next)
        if (is_active(x)) return false;
    return !m->sends.first && m->left_count == m->comm->size - 1;
}

tally_status tally_messenger_check_received(const tally_messenger *m, bool *is_send)
{
    const message *x = m->arrivals.first;
    char call[TALLY_PG_SIGNATURE_TEXT];

    if (!x) return TALLY_OK;
    *is_send = x->packet.signature.kind == TALLY_PG_SEND;
    tally_pg_signature_print(&x->packet.signature, call);
    return TALLY_FAIL(MISMATCH, "rank %d exited without taking part in rank %d's %s",
                      m->comm->rank, x->peer, call);
}

void tally_messenger_close(tally_messenger *m)
{
    clear(m, &m->sends);
    clear(m, &m->receives);
    clear(m, &m->arrivals);
    if (m->incoming) discard(m, m->incoming);
    free(m->requests);
    free(m->has_left);
}
