/* alltoall.c — from each rank to each: messages of any length up to a bound.
 *
 *     send letter q to rank q, receive one from each; lengths come with the messages
 *
 * Each rank sends and receives size-1 messages at once; nothing is copied on the way
 * out.  The letters of the others wait in an inbox of size-1 times the bound, back to
 * back in whole cache lines, so the bound need only hold for their mean.  Letters
 * that are the same for all may go through relays (relay.h). */

#include "base/scalar.h"
#include "comm/collective/relay.h"
#include "comm/comm.h"
#include "comm/pieces.h"

#include <assert.h>
#include <stddef.h>
#include <stdlib.h>

enum { LINE = 64 }; /* each letter starts on a cache line */

/* tally_alltoall is public and cannot grow, so its requests have a header. */
typedef struct messages {
    tally_group group;
    tally_relay relay;
    tally_request requests[];
} messages;

static messages *messages_of(const tally_alltoall *a)
{
    return (messages *)(void *)((char *)a->requests - offsetof(messages, requests));
}

const tally_nodes *tally_alltoall_relays(const tally_alltoall *a)
{
    return a->requests ? messages_of(a)->relay.groups : NULL;
}

static tally_request *receive(tally_alltoall *a, int peer)
{
    return &a->requests[peer];
}

static tally_request *send(tally_alltoall *a, int peer)
{
    return &a->requests[messages_of(a)->group.size + peer];
}

static tally_status advance(tally_task *t)
{
    tally_alltoall *a = (tally_alltoall *)t;
    const tally_group *g = &messages_of(a)->group;
    size_t size = (size_t)g->size;
    bool collecting, sending;

    if (tally_alltoall_relays(a)) {
        TALLY_TRY(tally_relay_advance(&messages_of(a)->relay, &collecting, &sending));
    } else {
        TALLY_TRY(tally_requests_test(t->comm, receive(a, 0), size, &collecting));
        TALLY_TRY(tally_requests_test(t->comm, send(a, 0), size, &sending));
    }
    if (!collecting && !a->read) {
        a->read = true;
        for (int q = 0; q < g->size; q++)
            if (q != g->me) a->bytes[q] = receive(a, q)->bytes;
        if (a->arrived) TALLY_TRY(a->arrived(a->context));
    }
    t->done = !collecting && !sending;
    return TALLY_OK;
}

tally_status tally_alltoall_open_among(tally_alltoall *a, tally_comm *c,
                                       tally_group group, int tag, size_t max_bytes,
                                       const tally_nodes *relays)
{
    const size_t size = (size_t)group.size,
                 count = (relays ? TALLY_RELAY_REQUESTS : 2) * size;
    messages *m = calloc(1, sizeof *m + count * sizeof *m->requests);

    if (m) {
        m->group = group;
        m->relay = (tally_relay){.groups = relays, .task = &a->task};
    }
    *a = (tally_alltoall){
        .most = max_bytes,
        .tag = tag,
        .inbox = tally_allocate(size - 1, tally_round_up(max_bytes, LINE)),
        .letter = calloc(size, sizeof *a->letter),
        .bytes = calloc(size, sizeof *a->bytes),
        .requests = m ? m->requests : NULL,
    };
    a->task = (tally_task){
        .comm = c,
        .advance = advance,
        .requests = a->requests,
        .request_count = m ? count : 0,
        .what = "all-to-all between",
        .unit = "ranks", /* the longest letter may be another on each */
        .tag = a->tag,
        .amount = size,
        .of_some = group.size < c->size,
        .done = true,
    };
    if (!a->inbox || !a->letter || !a->bytes || !a->requests)
        return TALLY_FAIL(MEMORY, "no memory for messages of %zu bytes from %d ranks",
                          max_bytes, group.size);
    return tally_task_open(&a->task);
}

tally_status tally_alltoall_open(tally_alltoall *a, tally_comm *c,
                                 tally_channel channel, int number, size_t most)
{
    return tally_alltoall_open_among(a, c, tally_group_all(c),
                                     TALLY_TAG(channel, 2 * number), most, NULL);
}

/* a->bytes has the capacity for the letter of each other rank. */
static tally_status start_directly(tally_alltoall *a, const tally_letters *out)
{
    tally_comm *c = a->task.comm;
    const tally_group *g = &messages_of(a)->group;
    const size_t piece = tally_network_piece(c);
    unsigned char *inbox = a->inbox;

    for (int q = 0; q < g->size; q++) {
        if (q == g->me) continue;
        *receive(a, q) = (tally_request){0};
        if (a->bytes[q])
            TALLY_TRY(tally_irecv_pieces(c, tally_group_rank(g, q), a->tag, inbox,
                                         a->bytes[q], piece, receive(a, q)));
        inbox += tally_round_up(a->bytes[q], LINE);
    }
    /* Nearest first, so that no rank is everyone's first. */
    for (int k = 1; k < g->size; k++) {
        int q = (g->me + k) % g->size;

        if (out->bytes[q])
            TALLY_TRY(tally_isend_pieces(c, tally_group_rank(g, q), a->tag, out->at[q],
                                         out->bytes[q], piece, send(a, q)));
    }
    return TALLY_OK;
}

tally_status tally_alltoall_start(tally_alltoall *a, const tally_letters *out,
                                  const size_t *most)
{
    const tally_group *g = &messages_of(a)->group;
    size_t used = 0;

    assert(a->task.done);
    a->read = false;
    a->letter[g->me] = out->at[g->me];
    a->bytes[g->me] = out->bytes[g->me];
    for (int q = 0; q < g->size; q++) {
        if (q == g->me) continue;
        a->letter[q] = a->inbox + used;
        a->bytes[q] = most[q];
        used += tally_round_up(most[q], LINE);
    }
    assert(used <= (size_t)(g->size - 1) * tally_round_up(a->most, LINE));
    TALLY_TRY(tally_alltoall_relays(a)
                  ? tally_relay_start(&messages_of(a)->relay, a->letter, a->bytes)
                  : start_directly(a, out));
    TALLY_TRY(tally_task_start(&a->task));
    return TALLY_OK;
}

tally_status tally_alltoall_wait(tally_alltoall *a)
{
    TALLY_TRY(tally_task_wait(&a->task));
    return TALLY_OK;
}

void tally_alltoall_close(tally_alltoall *a)
{
    tally_task_drop(&a->task);
    free(a->inbox);
    free(a->letter);
    free(a->bytes);
    if (a->requests) free(messages_of(a));
    *a = (tally_alltoall){0};
}
