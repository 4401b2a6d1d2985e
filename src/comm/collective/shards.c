/* shards.c — reduce-scatter and all-gather of a vector of tally_real, in place.
 *
 *     reduce-scatter   to each rank q: v[shard of q];  v[mine] <- v_0[mine] + v_1[mine] + ...
 *     all-gather       to each rank q: v[mine];        v[shard of q] <- that of q
 *
 * The two halves of sharded.c, for a caller that works between them.  Each sends
 * (size - 1) / size of v, in size - 1 messages at once.  Empty shards send nothing.
 * Between sites the all-gather may go through relays (relay.h). */

#include "comm/collective/shards.h"

#include "comm/collective/in_order.h"
#include "comm/comm.h"
#include "comm/pieces.h"

#include <stdlib.h>

static tally_span shard_of(const shard_transfer *t, int rank)
{
    return tally_sharded_shard(rank, t->task.comm->size, t->n);
}

/* The receives are the first `size` requests, and the sends the others. */
static tally_status post_pair(shard_transfer *t, int from, int to)
{
    tally_comm *c = t->task.comm;
    tally_span in = shard_of(t, t->inbox ? c->rank : from);
    tally_span out = shard_of(t, t->inbox ? to : c->rank);
    const size_t piece = tally_network_piece(c);
    size_t slot = (size_t)(from - (from > c->rank));
    tally_real *into = t->inbox ? t->inbox + slot * in.count : t->v + in.first;

    t->terms[from] = into;
    if (in.count)
        TALLY_TRY(tally_irecv_pieces(c, from, t->task.tag, into,
                                     in.count * sizeof *into, piece,
                                     &t->task.requests[from]));
    if (out.count == 0) return TALLY_OK;
    return tally_isend_pieces(c, to, t->task.tag, t->v + out.first,
                              out.count * sizeof *t->v, piece,
                              &t->task.requests[c->size + to]);
}

/* Nearest rank first, so that no rank is everyone's first. */
static tally_status post(shard_transfer *t)
{
    const tally_comm *c = t->task.comm;

    t->posted = true;
    for (int k = 1; k < c->size; k++)
        TALLY_TRY(
            post_pair(t, (c->rank + c->size - k) % c->size, (c->rank + k) % c->size));
    return TALLY_OK;
}

static tally_status add_terms(shard_transfer *t)
{
    tally_comm *c = t->task.comm;
    tally_span mine = shard_of(t, c->rank);

    t->summed = true;
    t->terms[c->rank] = t->v + mine.first;
    return tally_add_in_order(c, t->terms, mine.first, mine.count, t->v + mine.first);
}

static tally_status advance(tally_task *task)
{
    shard_transfer *t = (shard_transfer *)task;
    size_t size = (size_t)task->comm->size;
    bool busy;

    if (!t->posted && t->after && !t->after->done) return TALLY_OK;
    if (!t->posted) TALLY_TRY(post(t));
    task->follows = false;
    TALLY_TRY(tally_requests_test(task->comm, task->requests, size, &busy));
    if (busy) return TALLY_OK;
    if (t->inbox && !t->summed) TALLY_TRY(add_terms(t));
    TALLY_TRY(tally_requests_test(task->comm, task->requests + size, size, &busy));
    task->done = !busy;
    return TALLY_OK;
}

static tally_status advance_relayed(tally_task *task)
{
    shard_transfer *t = (shard_transfer *)task;
    bool receiving, sending;

    for (int r = 0; !t->posted && r < task->comm->size; r++) {
        t->terms[r] = t->v + shard_of(t, r).first;
        t->bytes[r] = shard_of(t, r).count * sizeof *t->v;
    }
    if (!t->posted) TALLY_TRY(tally_relay_start(&t->relay, t->terms, t->bytes));
    t->posted = true;
    TALLY_TRY(tally_relay_advance(&t->relay, &receiving, &sending));
    task->done = !receiving && !sending;
    return TALLY_OK;
}

static tally_status open_transfer(shard_transfer *t, tally_comm *c, int tag,
                                  const char *what)
{
    const bool relays = t->relay.groups != NULL;
    const size_t size = (size_t)c->size,
                 count = (relays ? TALLY_RELAY_REQUESTS : 2) * size;
    tally_request *requests = calloc(count, sizeof *requests);

    t->terms = calloc(size, sizeof *t->terms);
    if (relays) t->bytes = calloc(size, sizeof *t->bytes);
    t->task = (tally_task){.comm = c,
                           .advance = relays ? advance_relayed : advance,
                           .requests = requests,
                           .request_count = requests ? count : 0,
                           .in_order = !relays && !tally_network_piece(c),
                           .what = what,
                           .unit = "values",
                           .tag = tag,
                           .amount = t->n,
                           .done = true};
    if (!requests || !t->terms || (relays && !t->bytes))
        return TALLY_FAIL(MEMORY, "no memory for the messages of %zu ranks", size);
    return tally_task_open(&t->task);
}

size_t reduce_scatter_inbox(const tally_comm *c, size_t n)
{
    return (size_t)(c->size - 1) * tally_sharded_shard(0, c->size, n).count;
}

tally_status reduce_scatter_open(shard_transfer *t, tally_comm *c, int tag, size_t n,
                                 tally_real *inbox, const shard_transfer *after)
{
    *t = (shard_transfer){.n = n, .inbox = inbox, .after = after ? &after->task : NULL};
    return open_transfer(t, c, tag, "reduce-scatter of");
}

tally_status all_gather_open(shard_transfer *t, tally_comm *c, int tag, size_t n,
                             size_t buckets)
{
    const size_t bytes = tally_sharded_shard(0, c->size, n).count * sizeof(tally_real);

    *t = (shard_transfer){
        .n = n, .relay = {tally_relay_groups(c, bytes, buckets), &t->task}
    };
    return open_transfer(t, c, tag, "all-gather of");
}

void all_gather_tell(const shard_transfer *t, tally_teller tell, void *context)
{
    const tally_comm *c = t->task.comm;

    for (int origin = 0; origin < c->size; origin++) {
        const tally_span shard = shard_of(t, origin);

        if (shard.count == 0 || (origin != c->rank && !t->relay.groups)) continue;
        for (int to = 0; to < c->size; to++)
            if (tally_relay_sends(t->relay.groups, origin, c->rank, to))
                tell(context, to, shard, shard.count * sizeof(tally_real));
    }
}

tally_status shard_transfer_start(shard_transfer *t, tally_real *v)
{
    t->v = v;
    t->posted = t->summed = false;
    t->task.follows = t->after != NULL;
    return tally_task_start(&t->task);
}

void shard_transfer_close(shard_transfer *t)
{
    tally_task_drop(&t->task);
    free(t->task.requests);
    free(t->terms);
    free(t->bytes);
    *t = (shard_transfer){0};
}
