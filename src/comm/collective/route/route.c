/* route.c — the messages of a broadcast, an all-gather or a reduction of any type, round by round.
 *
 * The data has one block for each member, its owner.  On each host one rank, the relay, handles that
 * block; on the owner's host it is the owner.
 *
 *     REDUCE_IN_HOST   each rank sends the block to its relay
 *     REDUCE_ACROSS    the relay reduces in rank order, and sends this partial result to the owner
 *     GATHER_ACROSS    the owner reduces in the order of the hosts, and sends the result to the relays
 *     GATHER_IN_HOST   the relay sends it to the rest of its host
 *
 * A reduce-scatter is the first half, and an all-gather the second.  A reduce sends the results to the
 * root only.  A broadcast goes down a binomial tree of the hosts, and then down one within each host.
 * As in two_level.h, a host's link thus carries what it would with one rank.
 *
 * With one level, each member counts as a host, and the rounds within hosts are left out.  In a direct
 * all-reduce, each relay gets all partial results and completes the block itself. */

#include "comm/collective/route/route.h"

#include "base/scalar.h"
#include "comm/collective/cost.h"
#include "comm/process_group/reduction.h"

#include <math.h>
#include <stdlib.h>

enum { REDUCE_IN_HOST, REDUCE_ACROSS, GATHER_ACROSS, GATHER_IN_HOST };

enum { MAX_ONE_LEVEL_BYTES = 4 << 10, ALIGNMENT = 64, NONE = -1 };

/* ---- members and blocks ---- */

static int host_count(const route *r)
{
    return r->hosts ? r->hosts->count : r->size;
}

static int host_of(const route *r, int member)
{
    return r->hosts ? r->hosts->node[member] : member;
}

static int place_of(const route *r, int member)
{
    return r->hosts ? r->hosts->place[member] : 0;
}

static int width_of(const route *r, int host)
{
    return r->hosts ? tally_nodes_width(r->hosts, host) : 1;
}

static int relay_of(const route *r, int owner, int host)
{
    const tally_nodes *t = r->hosts;

    if (!t) return host;
    if (host == t->node[owner]) return owner;
    return tally_nodes_rank(
        t, host, (t->first[t->node[owner]] + t->place[owner]) % width_of(r, host));
}

/* A direct all-reduce has as many blocks as the smallest host has ranks.  Host 0 owns them. */
static int direct_blocks(const route *r)
{
    return r->hosts ? r->hosts->least : 1;
}

static int block_count(const route *r)
{
    return r->is_direct ? direct_blocks(r) : r->size;
}

/* Each host begins with its own blocks, so that the hosts do not all send to the same one first. */
static int owner_at(const route *r, int index)
{
    const tally_nodes *t = r->hosts;
    const int first = r->is_direct ? 0 : t ? t->first[t->node[r->me]] : r->me;

    return t ? t->ranks[(first + index) % r->size] : (first + index) % r->size;
}

/* The owner of the block that this rank completes, or NONE. */
static int completed_here(const route *r)
{
    if (!r->is_direct) return r->me;
    return place_of(r, r->me) < direct_blocks(r) ? owner_at(r, place_of(r, r->me))
                                                 : NONE;
}

/* Hosts own equal parts of a reduced vector, whatever their numbers of ranks. */
static tally_pg_buffer block_of(const route *r, int owner)
{
    if (r->blocks) return r->blocks[owner];
    const size_t unit = tally_pg_dtype_size(r->call.dtype), n = r->buffer.bytes / unit;
    const int host = host_of(r, owner);
    const tally_span part =
        tally_sharded_shard(host, r->is_direct ? 1 : host_count(r), n);
    tally_span s = tally_sharded_shard(
        place_of(r, owner), r->is_direct ? direct_blocks(r) : width_of(r, host),
        part.count);

    s.first += part.first;
    if (r->call.kind == TALLY_PG_ALL_GATHER) s = tally_sharded_shard(owner, r->size, n);
    if (s.count == 0) return (tally_pg_buffer){0};
    return (tally_pg_buffer){(char *)r->buffer.data + s.first * unit, s.count * unit};
}

/* ---- the workspace ----
 * It has the addresses of a reduction's inputs, a row for each host's partial result, and for each
 * block that this rank relays a row for each rank of its host. */

static size_t rows_bytes(int rows, size_t bytes)
{
    return (size_t)rows * tally_round_up(bytes, ALIGNMENT);
}

static tally_pg_buffer row_at(const route *r, size_t offset, int row, size_t bytes)
{
    return (tally_pg_buffer){r->workspace + offset + rows_bytes(row, bytes), bytes};
}

static size_t partials_offset(const route *r)
{
    return rows_bytes(1, (size_t)r->size * sizeof(void *));
}

static size_t relayed_offset(const route *r)
{
    const int owner = completed_here(r);

    return partials_offset(r) +
           (owner == NONE ? 0 : rows_bytes(host_count(r), block_of(r, owner).bytes));
}

static bool reduces(const route *r)
{
    return r->call.kind != TALLY_PG_BROADCAST && r->call.kind != TALLY_PG_ALL_GATHER;
}

size_t route_workspace_bytes(const route *r)
{
    if (!reduces(r)) return 0;
    const int host = host_of(r, r->me);
    size_t bytes = relayed_offset(r);

    for (int i = 0; r->hosts && i < block_count(r); i++)
        if (relay_of(r, owner_at(r, i), host) == r->me)
            bytes += rows_bytes(width_of(r, host), block_of(r, owner_at(r, i)).bytes);
    return bytes;
}

tally_status route_workspace_reserve(route_workspace *w, size_t bytes)
{
    if (bytes <= w->bytes) return TALLY_OK;
    free(w->at);
    w->at = aligned_alloc(ALIGNMENT, tally_round_up(bytes, ALIGNMENT));
    w->bytes = w->at ? bytes : 0;
    if (w->at) return TALLY_OK;
    return TALLY_FAIL(MEMORY, "no memory for the %zu bytes that a collective receives",
                      bytes);
}

/* ---- reductions and all-gathers ---- */

/* Between each block's relay and the other ranks of this host, in either direction. */
static void exchange_in_host(const route *r, bool to_relay)
{
    const int host = host_of(r, r->me), width = width_of(r, host);
    size_t offset = to_relay ? relayed_offset(r) : 0;

    for (int i = 0; i < block_count(r); i++) {
        const int owner = owner_at(r, i), relay = relay_of(r, owner, host);
        const tally_pg_buffer block = block_of(r, owner);

        if (relay != r->me) {
            r->post(r->context, to_relay, relay, block);
            continue;
        }
        for (int k = 1; k < width; k++) {
            const int place = (place_of(r, r->me) + k) % width;

            r->post(r->context, !to_relay, tally_nodes_rank(r->hosts, host, place),
                    to_relay ? row_at(r, offset, place, block.bytes) : block);
        }
        offset += rows_bytes(width, block.bytes);
    }
}

/* Reduces `rows` rows, of which this rank's is at `own` instead. */
static void reduce_rows(const route *r, size_t offset, int rows, int own_row,
                        const void *own, double divisor, tally_pg_buffer result)
{
    const void **inputs = (void *)r->workspace;

    for (int row = 0; row < rows; row++)
        inputs[row] = row == own_row ? own : row_at(r, offset, row, result.bytes).data;
    tally_pg_reduce(&r->call, inputs, rows, divisor, result.bytes, result.data);
}

/* Divides the partial sums of an average, so that they do not overflow in float16.  A power of two
 * does not round. */
static double partial_divisor(const route *r)
{
    return r->hosts && r->call.dtype == TALLY_PG_FLOAT16
               ? exp2(ceil(log2(r->hosts->most)))
               : 1;
}

static void reduce_across(route *r)
{
    const int hosts = host_count(r), host = host_of(r, r->me), mine = completed_here(r);
    const int width = width_of(r, host), place = place_of(r, r->me);
    size_t offset = relayed_offset(r);

    for (int k = 1; mine != NONE && k < hosts; k++) {
        const int from = (host + k) % hosts;

        r->post(r->context, false, relay_of(r, mine, from),
                row_at(r, partials_offset(r), from, block_of(r, mine).bytes));
    }
    for (int i = 0; i < block_count(r); i++) {
        const int owner = owner_at(r, i);

        if (relay_of(r, owner, host) != r->me) continue;
        const tally_pg_buffer block = block_of(r, owner);
        const tally_pg_buffer partial =
            r->hosts ? row_at(r, offset, place, block.bytes) : block;

        if (r->hosts)
            reduce_rows(r, offset, width, place, block.data, partial_divisor(r),
                        partial);
        offset += rows_bytes(width, block.bytes);
        if (owner == mine)
            r->partial = partial.data;
        else
            r->post(r->context, true, owner, partial);
        for (int k = 1; r->is_direct && k < hosts; k++)
            r->post(r->context, true, relay_of(r, owner, (host + k) % hosts), partial);
    }
}

/* Returns where the result is. */
static tally_pg_buffer complete_block(const route *r, int owner)
{
    const int host = host_of(r, r->me);
    tally_pg_buffer result = block_of(r, owner);

    if (r->call.kind == TALLY_PG_REDUCE_SCATTER) result = r->buffer;
    if (r->call.kind == TALLY_PG_REDUCE && r->me != r->call.peer)
        result = row_at(r, partials_offset(r), host, result.bytes);
    reduce_rows(r, partials_offset(r), host_count(r), host, r->partial,
                r->size / partial_divisor(r), result);
    return result;
}

static void gather_across(const route *r)
{
    const int hosts = host_count(r), host = host_of(r, r->me), mine = completed_here(r);
    const bool to_all = r->call.kind != TALLY_PG_REDUCE,
               is_root = r->me == r->call.peer;

    if (mine == NONE) return;
    const tally_pg_buffer result =
        reduces(r) ? complete_block(r, mine) : block_of(r, mine);

    if (r->is_direct || r->call.kind == TALLY_PG_REDUCE_SCATTER) return;
    for (int i = 0; i < r->size; i++) {
        const int owner = owner_at(r, i);

        if (owner != r->me && (to_all ? relay_of(r, owner, host) == r->me : is_root))
            r->post(r->context, false, owner, block_of(r, owner));
    }
    for (int k = 1; to_all && k < hosts; k++)
        r->post(r->context, true, relay_of(r, r->me, (host + k) % hosts), result);
    if (!to_all && !is_root) r->post(r->context, true, r->call.peer, result);
}

/* ---- broadcast ---- */

/* The member at an index of the tree of the hosts, or of the tree of this host. */
static int tree_member(const route *r, bool across, int index)
{
    return across ? relay_of(r, r->call.peer, index)
                  : tally_nodes_rank(r->hosts, host_of(r, r->me), index);
}

/* Counted from the top of the tree, the parent of i is i without its lowest set bit. */
static void pass_down(const route *r, bool across, bool sends)
{
    const int host = host_of(r, r->me), relay = relay_of(r, r->call.peer, host);
    const int n = across ? host_count(r) : width_of(r, host);
    const int top = across ? host_of(r, r->call.peer) : place_of(r, relay);
    const int i = ((across ? host : place_of(r, r->me)) - top + n) % n;
    const bool is_direct = across && r->is_direct;
    int reach = 1;

    if (across && relay != r->me) return;
    if (!sends && i > 0)
        r->post(r->context, false,
                tree_member(r, across, is_direct ? top : (top + (i & (i - 1))) % n),
                r->buffer);
    for (int k = 1; sends && is_direct && i == 0 && k < n; k++)
        r->post(r->context, true, tree_member(r, across, (top + k) % n), r->buffer);
    while (sends && !is_direct && reach < n && !(i & reach))
        reach <<= 1;
    for (reach >>= 1; reach > 0; reach >>= 1)
        if (i + reach < n)
            r->post(r->context, true, tree_member(r, across, (top + i + reach) % n),
                    r->buffer);
}

/* ---- choices and rounds ---- */

/* The partial sum for an average of narrow integers would wrap. */
bool route_needs_two_levels(const route *r)
{
    size_t bytes = r->blocks ? 0 : r->buffer.bytes;

    for (int member = 0; r->blocks && member < r->size; member++)
        bytes += r->blocks[member].bytes;
    return bytes > MAX_ONE_LEVEL_BYTES &&
           !(r->call.reduction == TALLY_PG_AVG && r->call.dtype >= TALLY_PG_INT8 &&
             tally_pg_dtype_size(r->call.dtype) < sizeof(int64_t));
}

bool route_prefers_direct(const route *r, tally_network net)
{
    const double bytes = (double)r->buffer.bytes;

    if (r->hosts) net.ranks = net.nodes = r->hosts->count;
    if (net.sites > net.ranks) net.sites = net.ranks;
    if (r->call.kind == TALLY_PG_ALL_REDUCE)
        return tally_cost_prefers_one_hop(&net, bytes, 1);
    if (r->call.kind != TALLY_PG_BROADCAST || !net.known) return false;
    const tally_hop level = tally_hop_of(&net, 1, net.ranks, 1, bytes);

    return tally_cost_saves(tally_cost_all_to_all(&net, bytes, 1).seconds,
                            floor(log2(net.ranks)) * tally_hop_seconds(level, 1));
}

bool route_next_round(route *r)
{
    const tally_pg_kind kind = r->call.kind;
    int round = r->round++;

    if (kind == TALLY_PG_BROADCAST) {
        if (round >= 2) return false;
        pass_down(r, true, round == 1);
        if (r->hosts) pass_down(r, false, round == 1);
        return true;
    }
    round += !reduces(r) ? GATHER_ACROSS : r->hosts ? REDUCE_IN_HOST : REDUCE_ACROSS;
    if (round == REDUCE_IN_HOST)
        exchange_in_host(r, true);
    else if (round == REDUCE_ACROSS)
        reduce_across(r);
    else if (round == GATHER_ACROSS)
        gather_across(r);
    else if (round == GATHER_IN_HOST && r->hosts &&
             (kind == TALLY_PG_ALL_REDUCE || kind == TALLY_PG_ALL_GATHER))
        exchange_in_host(r, false);
    else
        return false;
    return true;
}
