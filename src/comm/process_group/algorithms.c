/* algorithms.c — the messages of each operation, round by round.
 *
 *     broadcast        down a binomial tree, or straight to all if that is faster
 *     reduce_scatter   each rank sends piece q to rank q, which reduces in rank order
 *     all_reduce       reduce_scatter of n shards, then every rank sends its shard to all:
 *                      2 (n-1)/n of the buffer per rank, as in a ring, in two rounds.
 *                      A short buffer goes whole to every rank, in one round.  Between
 *                      hosts, a sum of tally_real over all ranks is a butterfly
 *     reduce           the same, but the shards go to the root only
 *     all others       every buffer goes straight to its destination
 *
 * Rank r sends to r+1, r+2, ... in this order, so that the ranks do not all start with the
 * same destination. */

#include "base/scalar.h"
#include "comm/collective/butterfly/stage.h"
#include "comm/collective/cost.h"
#include "comm/process_group/reduction.h"
#include "comm/process_group/world.h"

#include <math.h>
#include <stdlib.h>
#include <string.h>

enum {
    SHORT_BYTES = 16 << 10, /* sent by one rank, to all others together */
    ALIGNMENT = 64
};

/* A collective's long message goes in pieces that need no handshake.  The last is shorter, so
 * that buffers of different lengths do not match. */
static void transfer(tally_pg_work *w, bool sends, int rank, tally_pg_buffer buffer)
{
    tally_pg_world *world = w->group->world;
    const size_t piece =
        w->transfers.signature.is_collective ? tally_network_piece(world->comm) : 0;
    const int peer = rank == TALLY_ANY ? TALLY_ANY : w->group->ranks[rank];

    for (;;) {
        const bool is_last = !piece || buffer.bytes < piece;

        (sends ? tally_messenger_send : tally_messenger_receive)(
            &world->messenger, &w->transfers, peer,
            is_last ? buffer : (tally_pg_buffer){buffer.data, piece});
        if (is_last) return;
        buffer = (tally_pg_buffer){(char *)buffer.data + piece, buffer.bytes - piece};
    }
}

static void send_to(tally_pg_work *w, int rank, tally_pg_buffer buffer)
{
    transfer(w, true, rank, buffer);
}

static void receive_from(tally_pg_work *w, int rank, tally_pg_buffer buffer)
{
    transfer(w, false, rank, buffer);
}

/* The members of a group are taken to be spread over the nodes and sites. */
static tally_network network_of(const tally_pg *g)
{
    tally_network net = tally_network_of(g->world->comm);

    net.ranks = g->size;
    if (net.nodes > g->size) net.nodes = g->size;
    if (net.sites > g->size) net.sites = g->size;
    return net;
}

int tally_pg_concurrent(const tally_pg *group)
{
    return tally_network_has_latency(group->world->comm) ? TALLY_PG_CONCURRENT : 1;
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

static bool broadcasts_directly(const tally_pg_work *w)
{
    const tally_network net = network_of(w->group);
    const double bytes = (double)w->outputs[0].bytes;
    const tally_hop level = tally_hop_of(&net, 1, net.ranks, 1, bytes);

    return net.known &&
           tally_cost_saves(tally_cost_all_to_all(&net, bytes, 1).seconds,
                            floor(log2(net.ranks)) * tally_hop_seconds(level, 1));
}

/* Counted from the root, the parent of i is i without its lowest set bit. */
static void broadcast(tally_pg_work *w, int round)
{
    const int n = w->group->size, root = w->call.peer;
    const int i = (w->group->rank - root + n) % n;
    int distance = 1;

    if (broadcasts_directly(w)) {
        if (round == 0 && i > 0) receive_from(w, root, w->outputs[0]);
        for (int k = 1; round == 0 && i == 0 && k < n; k++)
            send_to(w, (root + k) % n, w->outputs[0]);
        return;
    }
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
    if (w->call.kind != TALLY_PG_ALL_REDUCE) return false;
    if (w->outputs[0].bytes * (size_t)(w->group->size - 1) <= SHORT_BYTES) return true;
    const tally_network net = network_of(w->group);

    return tally_cost_prefers_one_hop(&net, (double)w->outputs[0].bytes, 1);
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

static tally_pg_scratch *scratch_of(const tally_pg_work *w)
{
    return &w->group
                ->scratch[w->transfers.signature.key % tally_pg_concurrent(w->group)];
}

/* The scratch memory only grows: fresh pages would cost more than the reduction. */
static bool reserve_scratch(const tally_pg_work *w, size_t bytes)
{
    const tally_pg *g = w->group;
    tally_pg_scratch *scratch = scratch_of(w);

    if (scratch->at && bytes <= scratch->bytes) return true;
    free(scratch->at);
    scratch->at = aligned_alloc(ALIGNMENT, tally_round_up(bytes + 1, ALIGNMENT));
    scratch->bytes = bytes;
    if (!scratch->at)
        tally_messenger_fail(&g->world->messenger, TALLY_MEMORY,
                             "rank %d has no memory to reduce %zu bytes",
                             g->ranks[g->rank], bytes);
    return scratch->at != NULL;
}

/* Where the part of the rank k places after this one is received. */
static char *part_at(const tally_pg_work *w, int k, size_t bytes)
{
    return scratch_of(w)->at + (size_t)(k - 1) * tally_round_up(bytes, ALIGNMENT);
}

static void scatter_shards(tally_pg_work *w)
{
    tally_pg *g = w->group;
    const tally_pg_buffer mine = shard_of(w, g->rank);
    const size_t stride = tally_round_up(mine.bytes, ALIGNMENT);

    if (!reserve_scratch(w, stride * (size_t)(g->size - 1))) return;
    for (int k = 1; k < g->size; k++) {
        int q = (g->rank + k) % g->size;

        receive_from(w, q, (tally_pg_buffer){part_at(w, k, mine.bytes), mine.bytes});
        send_to(w, q, shard_of(w, q));
    }
}

static void reduce_and_gather(tally_pg_work *w)
{
    tally_pg *g = w->group;
    const bool to_all = w->call.kind == TALLY_PG_ALL_REDUCE;
    const bool keeps = to_all || g->rank == w->call.peer;
    tally_pg_buffer result = shard_of(w, g->rank);

    g->parts[g->rank] = result.data;
    for (int k = 1; k < g->size; k++)
        g->parts[(g->rank + k) % g->size] = part_at(w, k, result.bytes);
    if (w->call.kind == TALLY_PG_REDUCE_SCATTER)
        result = w->outputs[0];
    else if (!keeps)
        result.data = scratch_of(w)->at;
    tally_pg_reduce(&w->call, g->parts, g->size, result.bytes, result.data);
    if (w->call.kind == TALLY_PG_REDUCE_SCATTER || is_short(w)) return;
    for (int k = 1; k < g->size; k++) {
        int q = (g->rank + k) % g->size;

        if (keeps) receive_from(w, q, shard_of(w, q));
        if (to_all || q == w->call.peer) send_to(w, q, result);
    }
}

/* ---- the butterfly ---- */

/* This decides the order of the sum, and so must not depend on the links. */
static bool is_butterfly(const tally_pg_work *w)
{
    const tally_pg *g = w->group;
    const tally_comm *c = g->world->comm;

    if (c->nodes == 1 || g->size != c->size || w->call.kind != TALLY_PG_ALL_REDUCE ||
        !tally_pg_sums_reals(&w->call) || w->outputs[0].bytes == 0)
        return false;
    for (int r = 0; r < g->size; r++)
        if (g->ranks[r] != r) return false;
    return true;
}

static tally_status post_message(void *work, const butterfly_message *m)
{
    transfer(work, m->is_send, m->rank,
             (tally_pg_buffer){m->data, m->span.count * sizeof *m->data});
    return TALLY_OK;
}

static bool plan_butterfly(tally_pg_work *w, size_t count)
{
    tally_pg_world *world = w->group->world;
    tally_pg_scratch *scratch = scratch_of(w);

    if (scratch->planned_values == count) return true;
    const tally_network net = network_of(w->group);
    const butterfly_shape shape =
        butterfly_choose(&net, BUTTERFLY_ANY, w->outputs[0].bytes, 1);

    butterfly_plan_close(&scratch->plan);
    scratch->planned_values = count;
    if (butterfly_plan_open(&scratch->plan, world->comm, world->comm->rank, &shape) ==
        TALLY_OK)
        return reserve_scratch(w, butterfly_workspace_values(&scratch->plan, count) *
                                      sizeof(tally_real));
    tally_messenger_fail(&world->messenger, TALLY_MEMORY, "%s", tally_error_sentence());
    return false;
}

/* A round is a stage, of the whole buffer as one segment. */
static bool next_stage(tally_pg_work *w, int stage)
{
    const size_t count = w->outputs[0].bytes / sizeof(tally_real);
    butterfly_plan *plan = &scratch_of(w)->plan;

    if (stage == 0 && !plan_butterfly(w, count)) return true; /* the world has failed */
    const butterfly_segment segment = {w->outputs[0].data, count,
                                       (void *)scratch_of(w)->at};

    if (stage > 0) butterfly_stage_finish(plan, stage - 1, segment);
    return stage < plan->stages &&
           butterfly_stage_start(plan, stage, segment, post_message, w) == TALLY_OK;
}

bool tally_pg_next_round(tally_pg_work *w)
{
    const tally_pg_kind kind = w->call.kind;
    const bool reduces = kind >= TALLY_PG_ALL_REDUCE && kind <= TALLY_PG_REDUCE_SCATTER;
    const int round = w->round++;

    if (is_butterfly(w)) return next_stage(w, round);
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
