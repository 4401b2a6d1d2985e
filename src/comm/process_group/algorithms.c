/* algorithms.c — the messages of each operation, round by round.
 *
 *     broadcast        down a binomial tree
 *     reduce_scatter   each rank sends piece q to rank q, which reduces in rank order
 *     all_reduce       reduce_scatter of n shards, then every rank sends its shard to all:
 *                      2 (n-1)/n of the buffer per rank, as in a ring, in two rounds.
 *                      A short buffer goes whole to every rank, in one round
 *     reduce           the same, but the shards go to the root only
 *     all others       every buffer goes straight to its destination
 *
 * Rank r sends to r+1, r+2, ... in this order, so that the ranks do not all start with the
 * same destination. */

#include "base/scalar.h"
#include "comm/process_group/reduction.h"
#include "comm/process_group/world.h"

#include <stdlib.h>
#include <string.h>

enum {
    SHORT_BYTES = 16 << 10, /* sent by one rank, to all others together */
    ALIGNMENT = 64
};

static void send_to(tally_pg_work *w, int rank, tally_pg_buffer buffer)
{
    tally_messenger_send(&w->group->world->messenger, &w->transfers,
                         w->group->ranks[rank], buffer);
}

static void receive_from(tally_pg_work *w, int rank, tally_pg_buffer buffer)
{
    tally_messenger_receive(&w->group->world->messenger, &w->transfers,
                            rank == TALLY_ANY ? TALLY_ANY : w->group->ranks[rank],
                            buffer);
}

/* ---- operations that only move data ---- */

static tally_pg_buffer buffer_for(const tally_pg_buffer *buffers, int count, int rank)
{
    return count ? buffers[count > 1 ? rank : 0] : (tally_pg_buffer){0};
}

static bool is_sent(const tally_pg_call *call, int from, int to)
{
    if (call->kind == TALLY_PG_GATHER) return to == call->peer;
    return call->kind != TALLY_PG_SCATTER || from == call->peer;
}

static void exchange_directly(tally_pg_work *w)
{
    const tally_pg_call *call = &w->call;
    const int me = w->group->rank, n = w->group->size;

    for (int k = 1; k < n; k++) {
        int q = (me + k) % n;

        if (is_sent(call, q, me))
            receive_from(w, q, buffer_for(w->outputs, call->output_count, q));
        if (is_sent(call, me, q))
            send_to(w, q, buffer_for(w->inputs, call->input_count, q));
    }
    tally_pg_buffer in = buffer_for(w->inputs, call->input_count, me);
    tally_pg_buffer out = buffer_for(w->outputs, call->output_count, me);
    if (is_sent(call, me, me) && in.bytes && out.bytes && in.data != out.data)
        memmove(out.data, in.data, in.bytes);
}

/* Counted from the root, the parent of i is i without its lowest set bit. */
static void broadcast(tally_pg_work *w, int round)
{
    const int n = w->group->size, root = w->call.peer;
    const int i = (w->group->rank - root + n) % n;
    int distance = 1;

    if (round == 0) {
        if (i > 0) receive_from(w, ((i & (i - 1)) + root) % n, w->outputs[0]);
        return;
    }
    while (distance < n && !(i & distance))
        distance <<= 1;
    for (distance >>= 1; distance > 0; distance >>= 1)
        if (i + distance < n) send_to(w, (i + distance + root) % n, w->outputs[0]);
}

/* ---- reductions ---- */

static bool is_short(const tally_pg_work *w)
{
    return w->call.kind == TALLY_PG_ALL_REDUCE &&
           w->outputs[0].bytes * (size_t)(w->group->size - 1) <= SHORT_BYTES;
}

/* The part of this rank's data that rank q reduces. */
static tally_pg_buffer shard_of(const tally_pg_work *w, int q)
{
    const tally_pg_buffer whole = w->outputs[0];
    const size_t n = (size_t)w->group->size,
                 each = tally_round_up(tally_divide_up(whole.bytes, n), ALIGNMENT);
    const size_t first = (size_t)q * each;

    if (w->call.kind == TALLY_PG_REDUCE_SCATTER) return w->inputs[q];
    if (is_short(w)) return whole;
    if (first >= whole.bytes) return (tally_pg_buffer){0};
    return (tally_pg_buffer){(char *)whole.data + first,
                             whole.bytes - first < each ? whole.bytes - first : each};
}

/* The scratch memory only grows: fresh pages would cost more than the reduction. */
static bool reserve_scratch(tally_pg *g, size_t bytes)
{
    if (g->scratch && bytes <= g->scratch_bytes) return true;
    free(g->scratch);
    g->scratch = aligned_alloc(ALIGNMENT, bytes + ALIGNMENT);
    g->scratch_bytes = bytes;
    if (!g->scratch)
        tally_messenger_fail(&g->world->messenger, TALLY_MEMORY,
                             "rank %d has no memory to reduce %zu bytes",
                             g->ranks[g->rank], bytes);
    return g->scratch != NULL;
}

static void scatter_shards(tally_pg_work *w)
{
    tally_pg *g = w->group;
    const tally_pg_buffer mine = shard_of(w, g->rank);
    const size_t stride = tally_round_up(mine.bytes, ALIGNMENT);

    if (!reserve_scratch(g, stride * (size_t)(g->size - 1))) return;
    g->parts[g->rank] = mine.data;
    for (int k = 1; k < g->size; k++) {
        int q = (g->rank + k) % g->size;
        char *part = g->scratch + (size_t)(k - 1) * stride;

        g->parts[q] = part;
        receive_from(w, q, (tally_pg_buffer){part, mine.bytes});
        send_to(w, q, shard_of(w, q));
    }
}

static void reduce_and_gather(tally_pg_work *w)
{
    tally_pg *g = w->group;
    const bool to_all = w->call.kind == TALLY_PG_ALL_REDUCE;
    const bool keeps = to_all || g->rank == w->call.peer;
    tally_pg_buffer result = shard_of(w, g->rank);

    if (w->call.kind == TALLY_PG_REDUCE_SCATTER)
        result = w->outputs[0];
    else if (!keeps)
        result.data = g->scratch;
    tally_pg_reduce(&w->call, g->parts, g->size, result.bytes, result.data);
    if (w->call.kind == TALLY_PG_REDUCE_SCATTER || is_short(w)) return;
    for (int k = 1; k < g->size; k++) {
        int q = (g->rank + k) % g->size;

        if (keeps) receive_from(w, q, shard_of(w, q));
        if (to_all || q == w->call.peer) send_to(w, q, result);
    }
}

bool tally_pg_next_round(tally_pg_work *w)
{
    const tally_pg_kind kind = w->call.kind;
    const bool reduces = kind >= TALLY_PG_ALL_REDUCE && kind <= TALLY_PG_REDUCE_SCATTER;
    const int round = w->round++;

    if (round == (reduces || kind == TALLY_PG_BROADCAST ? 2 : 1)) return false;
    if (reduces && round == 0)
        scatter_shards(w);
    else if (reduces)
        reduce_and_gather(w);
    else if (kind == TALLY_PG_BROADCAST)
        broadcast(w, round);
    else if (kind == TALLY_PG_SEND)
        send_to(w, w->call.peer, w->inputs[0]);
    else if (kind == TALLY_PG_RECEIVE)
        receive_from(w, w->call.peer, w->outputs[0]);
    else
        exchange_directly(w);
    return true;
}
