/* alltoall.c — from each rank to each: messages of any length up to a bound.
 *
 *     send letter q to rank q, receive one from each; lengths come with the messages
 *
 * Each rank sends and receives size-1 messages (pairwise.h); nothing is copied on the way
 * out.  The letters of the others wait in an inbox of size-1 times the bound, back to
 * back in whole cache lines, so the bound need only hold for their mean.  Letters
 * that are the same for all may go through relays (relay.h). */

#include "base/scalar.h"
#include "comm/collective/relay.h"
#include "comm/comm.h"

#include <assert.h>
#include <stddef.h>
#include <stdlib.h>

enum { LINE = 64 }; /* each letter starts on a cache line */

/* tally_alltoall is public and cannot grow, so its requests have a header. */
typedef struct messages {
    pairwise direct;
    pairwise_block *out; /* owned: the message for each member */
    tally_relay relay;
    tally_request requests[];
} messages;

static messages *messages_of(const tally_alltoall *a)
{
    return (messages *)(void *)((char *)a->requests - offsetof(messages, requests));
}

void tally_alltoall_plan(tally_alltoall *a, size_t bytes, bool is_all_gather)
{
    pairwise_plan(&messages_of(a)->direct, bytes, is_all_gather);
}

bool tally_alltoall_forwards(const tally_alltoall *a)
{
    const messages *m = messages_of(a);

    return m->relay.groups || m->direct.forwards;
}

bool tally_alltoall_sends(const tally_alltoall *a, int origin, int to)
{
    const messages *m = messages_of(a);
    const int me = m->direct.group.me;

    return m->relay.groups ? tally_relay_sends(m->relay.groups, origin, me, to)
                           : pairwise_sends(&m->direct, origin, me, to);
}

/* Until all have arrived, a->bytes has the capacity for the message of each other rank. */
static pairwise_block block_of(const tally_task *t, bool sends, int member)
{
    const tally_alltoall *a = (const tally_alltoall *)t;

    return sends ? messages_of(a)->out[member]
                 : (pairwise_block){a->letter[member], a->bytes[member]};
}

static tally_status advance(tally_task *t)
{
    tally_alltoall *a = (tally_alltoall *)t;
    messages *m = messages_of(a);
    const tally_group *g = &m->direct.group;
    bool collecting, sending;

    TALLY_TRY(m->relay.groups ? tally_relay_advance(&m->relay, &collecting, &sending)
                              : pairwise_advance(&m->direct, &collecting, &sending));
    if (!collecting && !a->read) {
        a->read = true;
        for (int q = 0; m->relay.groups && q < g->size; q++)
            if (q != g->me) a->bytes[q] = a->requests[q].bytes;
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
        m->direct = (pairwise){&a->task, group, tag, m->requests, block_of};
        m->out = calloc(size, sizeof *m->out);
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
    if (!a->inbox || !a->letter || !a->bytes || !m || !m->out)
        return TALLY_FAIL(MEMORY, "no memory for messages of %zu bytes from %d ranks",
                          max_bytes, group.size);
    m->direct.lengths = a->bytes;
    return tally_task_open(&a->task);
}

tally_status tally_alltoall_open(tally_alltoall *a, tally_comm *c,
                                 tally_channel channel, int number, size_t most)
{
    return tally_alltoall_open_among(a, c, tally_group_all(c),
                                     TALLY_TAG(channel, 2 * number), most, NULL);
}

tally_status tally_alltoall_start(tally_alltoall *a, const tally_letters *out,
                                  const size_t *most)
{
    messages *m = messages_of(a);
    const tally_group *g = &m->direct.group;
    size_t used = 0;

    assert(a->task.done);
    m->direct.task = &a->task;
    a->read = false;
    a->letter[g->me] = out->at[g->me];
    a->bytes[g->me] = out->bytes[g->me];
    for (int q = 0; q < g->size; q++) {
        if (q == g->me) continue;
        m->out[q] = (pairwise_block){out->at[q], out->bytes[q]};
        a->letter[q] = a->inbox + used;
        a->bytes[q] = most[q];
        used += tally_round_up(most[q], LINE);
    }
    assert(used <= (size_t)(g->size - 1) * tally_round_up(a->most, LINE));
    TALLY_TRY(m->relay.groups ? tally_relay_start(&m->relay, a->letter, a->bytes)
                              : pairwise_receive(&m->direct));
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
    messages *m = a->requests ? messages_of(a) : NULL;

    if (m) pairwise_drop(&a->task, &m->direct, 1);
    free(a->inbox);
    free(a->letter);
    free(a->bytes);
    if (m) free(m->out);
    free(m);
    *a = (tally_alltoall){0};
}
