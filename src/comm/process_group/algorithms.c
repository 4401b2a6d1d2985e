/* algorithms.c — the messages of each operation, round by round.
 *
 *     all_reduce       on one host, a long buffer of the first group of all ranks is reduced in
 *                      shared memory.  Between hosts, a sum of tally_real over all ranks is a
 *                      butterfly.  Any other follows route.h
 *     broadcast, reduce, reduce_scatter, all_gather      follow route.h
 *     all others       every buffer goes straight to its destination
 *
 * Rank r sends to r+1, r+2, ... in this order, so that the ranks do not all start with the
 * same destination. */

#include "base/scalar.h"
#include "comm/collective/butterfly/stage.h"
#include "comm/collective/shm.h"
#include "comm/comm.h"
#include "comm/process_group/reduction.h"
#include "comm/process_group/world.h"
#include "comm/tags.h"

#include <string.h>

enum {
    SHORT_BYTES = 16 << 10, /* sent by one rank, to all others together */
    MIN_WINDOW_BYTES = 32 << 10
};

/* A collective's long message goes in pieces that need no handshake.  The last is shorter, so
 * that buffers of different lengths do not match. */
static void transfer(void *work, bool sends, int rank, tally_pg_buffer buffer)
{
    tally_pg_work *w = work;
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

static void copy(tally_pg_buffer out, tally_pg_buffer in)
{
    if (in.bytes && out.bytes && in.data != out.data)
        memmove(out.data, in.data, in.bytes);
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
    if (is_sent(call, me, me))
        copy(buffer_for(w->outputs, call->output_count, me),
             buffer_for(w->inputs, call->input_count, me));
}

/* ---- routes ---- */

static tally_pg_scratch *scratch_of(const tally_pg_work *w)
{
    return &w->group
                ->scratch[w->transfers.signature.key % tally_pg_concurrent(w->group)];
}

/* Fails the world unless status is good. */
static bool check(const tally_pg_work *w, tally_status status)
{
    if (status)
        tally_messenger_fail(&w->group->world->messenger, status, "rank %d: %s",
                             w->group->world->comm->rank, tally_error_sentence());
    return !status;
}

static bool plan_route(tally_pg_work *w)
{
    const tally_pg *g = w->group;
    route_workspace *workspace = &scratch_of(w)->workspace;
    route *r = &w->route;

    *r = (route){w->call,       g->size,          g->rank,
                 w->outputs[0], .post = transfer, .context = w};
    if (r->call.kind == TALLY_PG_REDUCE_SCATTER) r->blocks = w->inputs;
    if (r->call.kind == TALLY_PG_ALL_GATHER) {
        r->blocks = w->outputs;
        copy(w->outputs[g->rank], w->inputs[0]);
    }
    if (route_needs_two_levels(r)) r->hosts = g->hosts;
    r->is_direct = (r->call.kind == TALLY_PG_ALL_REDUCE && !r->hosts &&
                    r->buffer.bytes * (size_t)(g->size - 1) <= SHORT_BYTES) ||
                   route_prefers_direct(r, network_of(g));
    if (!check(w, route_workspace_reserve(workspace, route_workspace_bytes(r))))
        return false;
    r->workspace = workspace->at;
    return true;
}

/* ---- shared memory ---- */

/* Empty messages go first, so that a rank with another call, or one that has left, is noticed. */
static bool next_in_window(tally_pg_work *w, int round)
{
    const tally_pg *g = w->group;
    const tally_pg_buffer v = w->outputs[0];

    for (int k = 1; round == 0 && k < g->size; k++) {
        receive_from(w, (g->rank + k) % g->size, (tally_pg_buffer){0});
        send_to(w, (g->rank + k) % g->size, (tally_pg_buffer){0});
    }
    if (round != 1) return round == 0;
    tally_shm_start_reduction(g->shm, &w->call, v.data, v.bytes, 0);
    tally_count_modelled(g->world->comm, GROUP_HEADER_TAG,
                         tally_divide_up(v.bytes, sizeof(tally_real)));
    w->transfers.awaited = (g->rank + 1) % g->size;
    return true;
}

/* ---- the butterfly ---- */

/* This decides the order of the sum, and so must not depend on the links. */
static bool is_butterfly(const tally_pg_work *w)
{
    return w->group->world->comm->nodes > 1 && w->group->is_whole &&
           w->call.kind == TALLY_PG_ALL_REDUCE && tally_pg_sums_reals(&w->call) &&
           w->outputs[0].bytes > 0;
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
    butterfly_shape shape =
        butterfly_choose(&net, BUTTERFLY_ANY, w->outputs[0].bytes, 1);

    /* A round waits for all its messages, so segments in the same stage would gain nothing. */
    if (!shape.is_staggered) {
        shape.segment = count;
        shape.window = 1;
    }
    butterfly_plan_close(&scratch->plan);
    scratch->planned_values = count;
    return check(w, butterfly_plan_open(&scratch->plan, world->comm, world->comm->rank,
                                        &shape)) &&
           check(w, route_workspace_reserve(&scratch->workspace,
                                            (size_t)shape.window *
                                                    butterfly_workspace_values(
                                                        &scratch->plan, shape.segment) *
                                                    sizeof(tally_real) +
                                                1));
}

static void run_move(tally_pg_work *w, size_t count, size_t turn, size_t slot,
                     bool finishes)
{
    const butterfly_plan *plan = &scratch_of(w)->plan;
    const butterfly_move m = butterfly_move_at(plan, count, turn, slot);
    tally_real *v = w->outputs[0].data,
               *workspace = (void *)scratch_of(w)->workspace.at;
    const butterfly_segment segment = {
        v + m.segment.first, m.segment.count,
        workspace + slot * butterfly_workspace_values(plan, plan->shape.segment)};

    if (segment.count == 0) return;
    if (finishes)
        butterfly_stage_finish(plan, m.stage, segment);
    else
        (void)butterfly_stage_start(plan, m.stage, segment, post_message, w);
}

/* A round is a turn of the butterfly. */
static bool next_turn(tally_pg_work *w, size_t turn)
{
    const size_t count = w->outputs[0].bytes / sizeof(tally_real);
    const butterfly_plan *plan = &scratch_of(w)->plan;

    if (turn == 0 && !plan_butterfly(w, count)) return true; /* the world has failed */
    const bool continues = turn < butterfly_count_turns(plan, count);

    for (size_t slot = 0; slot < butterfly_count_slots(plan, count); slot++) {
        if (turn > 0) run_move(w, count, turn - 1, slot, true);
        if (continues) run_move(w, count, turn, slot, false);
    }
    return continues;
}

bool tally_pg_next_round(tally_pg_work *w)
{
    const tally_pg_kind kind = w->call.kind;
    const int round = w->round++;

    if (is_butterfly(w)) return next_turn(w, (size_t)round);
    if (kind == TALLY_PG_ALL_REDUCE && w->group->shm &&
        w->outputs[0].bytes >= MIN_WINDOW_BYTES)
        return next_in_window(w, round);
    if (kind >= TALLY_PG_BROADCAST && kind <= TALLY_PG_ALL_GATHER)
        return (round == 0 && !plan_route(w)) || route_next_round(&w->route);
    if (round == 1) return false;
    if (kind == TALLY_PG_SEND)
        send_to(w, w->call.peer, w->inputs[0]);
    else if (kind == TALLY_PG_RECEIVE)
        receive_from(w, w->call.peer, w->outputs[0]);
    else
        exchange_directly(w);
    return true;
}
