/* shards.c — reduce-scatter and all-gather of a vector of tally_real, in place.
 *
 *     reduce-scatter   to each rank q: v[shard of q];  v[mine] <- v_0[mine] + v_1[mine] + ...
 *     all-gather       to each rank q: v[mine];        v[shard of q] <- that of q
 *
 * The two halves of sharded.c, for a caller that works between them.  Each sends
 * (size - 1) / size of v, in size - 1 messages (pairwise.h).  Empty shards send nothing.
 * Between sites the all-gather may go through relays (relay.h). */

#include "comm/collective/shards.h"

#include "base/scalar.h"
#include "comm/collective/in_order.h"
#include "comm/comm.h"
#include "comm/pieces.h"

#include <stdlib.h>

static size_t count_parts(const shard_layout *l)
{
    return l->parts ? l->part_count : (size_t)l->group.owners;
}

static shard_part part_at(const shard_layout *l, size_t i)
{
    if (l->parts) return l->parts[i];
    return (shard_part){tally_sharded_shard((int)i, l->group.owners, l->n), (int)i};
}

static tally_span shard_of(const shard_transfer *t, int rank)
{
    return part_at(&t->layout, (size_t)rank).span;
}

static tally_status post_message(shard_transfer *t, bool is_receive, int member,
                                 tally_real *v, size_t count, tally_request *r)
{
    tally_comm *c = t->task.comm;
    const int peer = tally_group_rank(&t->layout.group, member);
    const size_t bytes = count * sizeof *v, piece = tally_network_piece(c);

    if (count == 0) return TALLY_OK;
    return is_receive ? tally_irecv_pieces(c, peer, t->task.tag, v, bytes, piece, r)
                      : tally_isend_pieces(c, peer, t->task.tag, v, bytes, piece, r);
}

/* Where the term of another member arrives, in the inbox of a part. */
static size_t term_offset(const tally_group *g, int member, size_t count)
{
    return (size_t)(member - (member > g->me)) * count;
}

/* The messages about this rank's parts.  Nearest member first, so that none is everyone's first. */
static tally_status post_own_parts(shard_transfer *t, tally_request *r)
{
    const tally_group *g = &t->layout.group;

    for (size_t i = 0, used = 0; i < count_parts(&t->layout); i++) {
        const shard_part p = part_at(&t->layout, i);

        if (p.owner != g->me || p.span.count == 0) continue;
        for (int k = 1; k < g->size; k++) {
            const int q = (g->me + (t->reduces ? g->size - k : k)) % g->size;
            tally_real *v = t->reduces
                                ? t->inbox + used + term_offset(g, q, p.span.count)
                                : t->v + p.span.first;

            TALLY_TRY(post_message(t, t->reduces, q, v, p.span.count, r++));
        }
        used += (size_t)(g->size - 1) * p.span.count;
    }
    return TALLY_OK;
}

/* Listed parts keep their order, because those of one owner share a tag. */
static tally_status post_other_parts(shard_transfer *t, tally_request *r)
{
    const shard_layout *l = &t->layout;

    for (size_t i = 0; i < l->part_count; i++) {
        const shard_part p = l->parts[i];

        if (p.owner == l->group.me) continue;
        TALLY_TRY(post_message(t, !t->reduces, p.owner, t->v + p.span.first,
                               p.span.count, r++));
    }
    return TALLY_OK;
}

static pairwise_block block_of(const tally_task *task, bool sends, int member)
{
    const shard_transfer *t = (const shard_transfer *)task;
    const tally_group *g = &t->layout.group;
    const tally_span s = shard_of(t, sends == t->reduces ? member : g->me);

    if (s.count == 0) return (pairwise_block){0};
    return (pairwise_block){t->reduces && !sends
                                ? t->inbox + term_offset(g, member, s.count)
                                : t->v + s.first,
                            s.count * sizeof *t->v};
}

static tally_status post(shard_transfer *t)
{
    tally_request *receives = t->task.requests, *sends = receives + t->receives;

    t->posted = true;
    if (!t->layout.parts) return pairwise_receive(&t->equal_shards);
    TALLY_TRY(t->reduces ? post_own_parts(t, receives) : post_other_parts(t, receives));
    return t->reduces ? post_other_parts(t, sends) : post_own_parts(t, sends);
}

static void add_terms(shard_transfer *t)
{
    const tally_group *g = &t->layout.group;

    t->summed = true;
    for (size_t i = 0, used = 0; g->size > 1 && i < count_parts(&t->layout); i++) {
        const shard_part p = part_at(&t->layout, i);
        tally_real *v = t->v + p.span.first;

        if (p.owner != g->me || p.span.count == 0) continue;
        for (int q = 0; q < g->size; q++)
            t->terms[q] =
                q == g->me ? v : t->inbox + used + term_offset(g, q, p.span.count);
        tally_sum_in_order(t->terms, g->size, p.span.count, v, NULL);
        used += (size_t)(g->size - 1) * p.span.count;
    }
}

static bool is_blocked(shard_transfer *t)
{
    t->task.follows = !t->posted && t->after && !t->after->done;
    return t->task.follows;
}

static tally_status finish(shard_transfer *t)
{
    if (t->finished && !t->task.done) TALLY_TRY(t->finished(t->context));
    t->task.done = true;
    return TALLY_OK;
}

static tally_status advance(tally_task *task)
{
    shard_transfer *t = (shard_transfer *)task;
    bool receiving, sending;

    if (is_blocked(t)) return TALLY_OK;
    if (!t->posted) TALLY_TRY(post(t));
    if (t->layout.parts) {
        TALLY_TRY(
            tally_requests_test(task->comm, task->requests, t->receives, &receiving));
        TALLY_TRY(tally_requests_test(task->comm, task->requests + t->receives,
                                      task->request_count - t->receives, &sending));
    } else {
        TALLY_TRY(pairwise_advance(&t->equal_shards, &receiving, &sending));
    }
    if (receiving) return TALLY_OK;
    if (t->reduces && !t->summed) add_terms(t);
    return sending ? TALLY_OK : finish(t);
}

static tally_status advance_relayed(tally_task *task)
{
    shard_transfer *t = (shard_transfer *)task;
    bool receiving, sending;

    if (is_blocked(t)) return TALLY_OK;
    for (int r = 0; !t->posted && r < task->comm->size; r++) {
        t->terms[r] = t->v + shard_of(t, r).first;
        t->bytes[r] = shard_of(t, r).count * sizeof *t->v;
    }
    if (!t->posted) TALLY_TRY(tally_relay_start(&t->relay, t->terms, t->bytes));
    t->posted = true;
    TALLY_TRY(tally_relay_advance(&t->relay, &receiving, &sending));
    return receiving || sending ? TALLY_OK : finish(t);
}

/* Sets t->receives, and returns the number of all requests. */
static size_t count_requests(shard_transfer *t)
{
    const shard_layout *l = &t->layout;
    size_t own = 0, other = 0;

    if (!l->parts) return 2 * (size_t)l->group.size;
    for (size_t i = 0; i < count_parts(l); i++)
        if (part_at(l, i).owner == l->group.me)
            own += (size_t)l->group.size - 1;
        else
            other++;
    t->receives = t->reduces ? own : other;
    return own + other;
}

static tally_status open_transfer(shard_transfer *t, tally_comm *c, int tag)
{
    const bool relays = t->relay.groups != NULL;
    const size_t size = (size_t)t->layout.group.size,
                 count = relays ? TALLY_RELAY_REQUESTS * size : count_requests(t);
    tally_request *requests = calloc(count + 1, sizeof *requests);

    t->terms = calloc(size, sizeof *t->terms);
    if (relays) t->bytes = calloc(size, sizeof *t->bytes);
    t->task = (tally_task){.comm = c,
                           .advance = relays ? advance_relayed : advance,
                           .requests = requests,
                           .request_count = requests ? count : 0,
                           .what = t->reduces ? "reduce-scatter of" : "all-gather of",
                           .unit = "values",
                           .tag = tag,
                           .amount = t->layout.n,
                           .of_some = t->layout.group.size < c->size,
                           .done = true};
    if (!requests || !t->terms || (relays && !t->bytes))
        return TALLY_FAIL(MEMORY, "no memory for the messages of %zu ranks", size);
    t->equal_shards = (pairwise){&t->task, t->layout.group, tag, requests, block_of};
    if (!t->layout.parts && t->layout.group.owners == t->layout.group.size)
        pairwise_plan(&t->equal_shards, shard_of(t, 0).count * sizeof *t->v,
                      !t->reduces);
    t->task.in_order = !relays && !tally_network_piece(c) && !t->equal_shards.window;
    return tally_task_open(&t->task);
}

size_t reduce_scatter_inbox(const tally_comm *c, size_t n)
{
    return (size_t)(c->size - 1) * tally_sharded_shard(0, c->size, n).count;
}

tally_status reduce_scatter_open(shard_transfer *t, tally_comm *c, int tag, size_t n,
                                 tally_real *inbox)
{
    return reduce_scatter_open_among(t, c, tag, &(shard_layout){tally_group_all(c), n},
                                     inbox);
}

tally_status all_gather_open(shard_transfer *t, tally_comm *c, int tag, size_t n,
                             size_t buckets)
{
    const size_t bytes = tally_sharded_shard(0, c->size, n).count * sizeof(tally_real);

    *t = (shard_transfer){
        .layout = {tally_group_all(c), n},
        .relay = { tally_relay_groups(c, bytes,   buckets), &t->task}
    };
    return open_transfer(t, c, tag);
}

size_t reduce_scatter_inbox_among(const shard_layout *l)
{
    size_t values = 0;

    for (size_t i = 0; i < count_parts(l); i++)
        if (part_at(l, i).owner == l->group.me) values += part_at(l, i).span.count;
    return (size_t)(l->group.size - 1) * values;
}

tally_status reduce_scatter_open_among(shard_transfer *t, tally_comm *c, int tag,
                                       const shard_layout *layout, tally_real *inbox)
{
    *t = (shard_transfer){.layout = *layout, .inbox = inbox, .reduces = true};
    return open_transfer(t, c, tag);
}

tally_status all_gather_open_among(shard_transfer *t, tally_comm *c, int tag,
                                   const shard_layout *layout)
{
    *t = (shard_transfer){.layout = *layout};
    return open_transfer(t, c, tag);
}

void reduce_scatter_tell(const shard_transfer *t, tally_teller tell, void *context)
{
    const tally_group *g = &t->layout.group;

    for (size_t i = 0; i < count_parts(&t->layout); i++) {
        const shard_part p = part_at(&t->layout, i);

        if (p.span.count && p.owner != g->me)
            tell(context, tally_group_rank(g, p.owner), p.span,
                 p.span.count * sizeof(tally_real));
    }
}

void all_gather_tell(const shard_transfer *t, tally_teller tell, void *context)
{
    const tally_group *g = &t->layout.group;

    for (size_t i = 0; i < count_parts(&t->layout); i++) {
        const shard_part p = part_at(&t->layout, i);

        if (p.span.count == 0 ||
            (p.owner != g->me && !t->relay.groups && !t->equal_shards.forwards))
            continue;
        for (int to = 0; to < g->size; to++)
            if (t->relay.groups ? tally_relay_sends(t->relay.groups, p.owner, g->me, to)
                                : pairwise_sends(&t->equal_shards, p.owner, g->me, to))
                tell(context, tally_group_rank(g, to), p.span,
                     p.span.count * sizeof(tally_real));
    }
}

tally_status shard_transfer_start(shard_transfer *t, tally_real *v)
{
    t->v = v;
    t->posted = t->summed = false;
    return tally_task_start(&t->task);
}

tally_status shard_inboxes_open(shard_inboxes *s, tally_arena *arena, size_t buckets,
                                size_t values)
{
    *s = (shard_inboxes){.count = tally_min(SHARD_INBOXES, buckets)};
    for (size_t i = 0; i < s->count; i++)
        s->at[i] = tally_arena_allocate(arena, values, sizeof(tally_real));
    return tally_arena_check(arena, "a host's sum of %zu values", values);
}

tally_status shard_inboxes_start(shard_inboxes *s, shard_transfer *t, tally_real *v)
{
    const size_t i = s->next++ % s->count;

    t->inbox = s->at[i];
    t->after = s->users[i] == &t->task ? NULL : s->users[i];
    s->users[i] = &t->task;
    return shard_transfer_start(t, v);
}

void shard_transfer_close(shard_transfer *t)
{
    pairwise_drop(&t->task, &t->equal_shards, 1);
    free(t->task.requests);
    free(t->terms);
    free(t->bytes);
    *t = (shard_transfer){0};
}
