/* sharded.c — each shard to its owner, the owner combines, all get the result.
 *
 *     member r owns units [r b, min((r+1) b, units)), b = ceil(units / owners)
 *     in:    send from[shard of q] to each q; receive the others' ballots for my shard
 *     mine:  result = combine(ballots[0 .. size))
 *     back:  send my result to each q; receive to[shard of q] from q
 *
 * The sharded parameter server, or reduce-scatter and all-gather with any combine in
 * between; with one owner, a server.  Each member sends (units - mine) units in and
 * (size-1) mine units back.  Messages leave `from` and enter `to` without a copy;
 * ballots wait in an inbox of size-1 shards.  Empty shards send nothing.
 *
 * With no owners it takes one hop: each member sends all units to all, and combines them
 * itself. */

#include "comm/collective/relay.h"
#include "comm/comm.h"
#include "comm/network.h"

#include <assert.h>
#include <stddef.h>
#include <stdlib.h>

enum { COMBINED = 1, ANSWERED = 2, LISTENING = 4 }; /* bits of phase: what has begun */

enum { BALLOTS, RESULTS, TRANSFERS };

/* tally_sharded is public and cannot grow, so its requests have a header. */
typedef struct messages {
    pairwise transfers[TRANSFERS];
    tally_request requests[];
} messages;

static pairwise *transfers_of(const tally_sharded *s)
{
    return (pairwise *)(void *)((char *)s->requests - offsetof(messages, requests));
}

tally_group tally_group_all(const tally_comm *c)
{
    return (tally_group){.size = c->size, .me = c->rank, .owners = c->size};
}

static tally_span shard_of(const tally_sharded *s, int member)
{
    return tally_sharded_shard(member, s->group.owners, s->units);
}

tally_span tally_sharded_shard(int member, int owners, size_t units)
{
    if (owners == 0) return (tally_span){0, units};
    size_t block = units / (size_t)owners + (units % (size_t)owners != 0);
    size_t first = (size_t)member * block;

    if (first >= units) return (tally_span){units, 0};
    return (tally_span){first, units - first < block ? units - first : block};
}

/* Bytes of the inbox per ballot: whole cache lines, so that each starts on one. */
static size_t stride(size_t units, size_t unit)
{
    return (units * unit + 63) / 64 * 64;
}

static pairwise_block ballot_of(const tally_task *t, bool sends, int member)
{
    const tally_sharded *s = (const tally_sharded *)t;
    const int me = s->group.me;
    const tally_span shard = shard_of(s, sends ? member : me);
    const size_t row = (size_t)(member - (member > me));

    if (shard.count == 0) return (pairwise_block){0};
    return (pairwise_block){sends ? s->from + shard.first * s->from_unit
                                  : s->inbox + row * stride(shard.count, s->from_unit),
                            shard.count * s->from_unit};
}

static pairwise_block result_of(const tally_task *t, bool sends, int member)
{
    const tally_sharded *s = (const tally_sharded *)t;
    const tally_span shard = shard_of(s, sends ? s->group.me : member);

    if (shard.count == 0) return (pairwise_block){0};
    return (pairwise_block){s->to + shard.first * s->to_unit, shard.count * s->to_unit};
}

static tally_status combine_mine(tally_sharded *s)
{
    tally_span mine = shard_of(s, s->group.me);

    s->phase |= COMBINED;
    if (mine.count == 0) return TALLY_OK;
    for (int q = 0; q < s->group.size; q++)
        s->ballots[q] = ballot_of(&s->task, q == s->group.me, q).at;
    TALLY_TRY(s->combine(s->context, s->ballots, mine.first, mine.count,
                         s->to + mine.first * s->to_unit));
    return TALLY_OK;
}

static tally_status advance(tally_task *t)
{
    tally_sharded *s = (tally_sharded *)t;
    pairwise *transfers = transfers_of(s);
    bool collecting, sending, receiving, answering;

    TALLY_TRY(pairwise_advance(&transfers[BALLOTS], &collecting, &sending));
    /* May start, and end, what this waits for, which advances this once more. */
    if (!(s->phase & COMBINED) && !collecting) {
        TALLY_TRY(combine_mine(s));
        TALLY_TRY(pairwise_advance(&transfers[BALLOTS], &collecting, &sending));
    }
    /* Results that land where ballots lie must wait until the ballots have left. */
    if (!(s->phase & LISTENING) && (!sending || s->from != s->to)) {
        s->phase |= LISTENING;
        TALLY_TRY(pairwise_receive(&transfers[RESULTS]));
    }
    if (s->phase == (COMBINED | LISTENING) && (!s->after || s->after->done))
        s->phase |= ANSWERED;
    if (!(s->phase & ANSWERED)) return TALLY_OK;
    TALLY_TRY(pairwise_advance(&transfers[RESULTS], &receiving, &answering));
    t->done = !sending && !receiving && !answering;
    return TALLY_OK;
}

/* The result may land where this member's own input lies. */
static tally_status advance_one_hop(tally_task *t)
{
    tally_sharded *s = (tally_sharded *)t;
    bool collecting, sending;

    TALLY_TRY(pairwise_advance(&transfers_of(s)[BALLOTS], &collecting, &sending));
    if (collecting || sending) return TALLY_OK;
    TALLY_TRY(combine_mine(s));
    t->done = true;
    return TALLY_OK;
}

static void plan_transfers(tally_sharded *s, size_t units, bool may_forward)
{
    const tally_group g = s->group;
    const size_t block = tally_sharded_shard(0, g.owners, units).count;
    pairwise *t = transfers_of(s);

    t[BALLOTS] = (pairwise){&s->task, g, s->tag, s->requests, ballot_of};
    t[RESULTS] = (pairwise){&s->task, g, s->tag + 1, s->requests + 2 * (size_t)g.size,
                            result_of};
    if (g.owners != 0 && g.owners != g.size) return;
    pairwise_plan(&t[BALLOTS], block * s->from_unit, false);
    pairwise_plan(&t[RESULTS], block * s->to_unit, may_forward);
}

void tally_sharded_allow_forwarding(tally_sharded *s)
{
    plan_transfers(s, s->most, true);
}

tally_status tally_sharded_open_among(tally_sharded *s, tally_comm *c,
                                      tally_group group, tally_channel channel,
                                      int number, size_t from_unit, size_t to_unit,
                                      size_t most, tally_combine combine, void *context)
{
    size_t size = (size_t)group.size;
    bool owns = group.me < group.owners || group.owners == 0;
    size_t block = owns ? tally_sharded_shard(0, group.owners, most).count : 0;
    messages *m = calloc(1, sizeof *m + 4 * size * sizeof *m->requests);

    *s = (tally_sharded){
        .group = group,
        .from_unit = from_unit,
        .to_unit = to_unit,
        .most = most,
        .combine = combine,
        .context = context,
        .tag = TALLY_TAG(channel, 2 * number),
        .inbox = tally_allocate(size - 1, stride(block, from_unit)),
        .ballots = calloc(size, sizeof *s->ballots),
        .requests = m ? m->requests : NULL,
    };
    s->task = (tally_task){
        .comm = c,
        .advance = group.owners ? advance : advance_one_hop,
        .requests = s->requests,
        .request_count = s->requests ? 4 * size : 0,
        .what = "sharded reduction of",
        .unit = "units",
        .tag = s->tag,
        .of_some = group.size < c->size,
        .done = true,
    };
    if (!s->inbox || !s->ballots || !s->requests)
        return TALLY_FAIL(MEMORY, "no memory for the inputs of %d ranks of %zu units",
                          group.size, block);
    plan_transfers(s, 0, false);
    return tally_task_open(&s->task);
}

tally_status tally_sharded_open(tally_sharded *s, tally_comm *c, tally_channel channel,
                                int number, size_t from_unit, size_t to_unit,
                                size_t most, tally_combine combine, void *context)
{
    return tally_sharded_open_among(s, c, tally_group_all(c), channel, number,
                                    from_unit, to_unit, most, combine, context);
}

tally_status tally_sharded_start(tally_sharded *s, const void *from, void *to,
                                 size_t units)
{
    pairwise *transfers = transfers_of(s);

    assert(units <= s->most && s->task.done);
    transfers[BALLOTS].task = transfers[RESULTS].task = &s->task;
    /* The members agree on the units, but need not agree on their limit. */
    if (units != s->task.amount && !transfers[RESULTS].forwards)
        plan_transfers(s, units, false);
    s->from = from;
    s->to = to;
    s->units = units;
    s->task.amount = units;
    s->phase = 0;
    s->task.follows = s->after != NULL;
    s->task.in_order = !tally_network_piece(s->task.comm) &&
                       !transfers[BALLOTS].window && !transfers[RESULTS].window;
    TALLY_TRY(pairwise_receive(&transfers[BALLOTS]));
    TALLY_TRY(tally_task_start(&s->task));
    return TALLY_OK;
}

tally_status tally_sharded_wait(tally_sharded *s)
{
    TALLY_TRY(tally_task_wait(&s->task));
    return TALLY_OK;
}

void tally_sharded_close(tally_sharded *s)
{
    if (s->requests) pairwise_drop(&s->task, transfers_of(s), TRANSFERS);
    free(s->inbox);
    free(s->ballots);
    if (s->requests) free(transfers_of(s));
    *s = (tally_sharded){0};
}

static void tell_messages(const pairwise *results, size_t units, size_t from_unit,
                          size_t to_unit, tally_teller tell, void *context)
{
    const tally_group *g = &results->group;
    const int first = results->forwards ? 0 : g->me,
              end = results->forwards ? g->size : g->me + 1;

    for (int q = 0; q < g->size; q++) {
        tally_span s = tally_sharded_shard(q, g->owners, units);
        const int rank = tally_group_rank(g, q);

        if (q != g->me && s.count) tell(context, rank, s, s.count * from_unit);
        for (int owner = first; g->owners && owner < end; owner++) {
            s = tally_sharded_shard(owner, g->owners, units);
            if (s.count && pairwise_sends(results, owner, g->me, q))
                tell(context, rank, s, s.count * to_unit);
        }
    }
}

void tally_sharded_tell(tally_group g, size_t units, size_t from_unit, size_t to_unit,
                        tally_teller tell, void *context)
{
    tell_messages(&(pairwise){.group = g}, units, from_unit, to_unit, tell, context);
}

void tally_sharded_tell_open(const tally_sharded *s, tally_teller tell, void *context)
{
    tell_messages(&transfers_of(s)[RESULTS], s->most, s->from_unit, s->to_unit, tell,
                  context);
}
