/* gather.c — all[r] <- mine of rank r: dissemination.
 *
 *     turned[j] is the record of rank (rank + j) mod size; turned[0] is mine
 *     a round of reach R = 1, k, k^2, ...: for d = R, 2 R, ..., (k-1) R below size,
 *         send turned[0 .. c) to rank - d, receive turned[d .. d + c) from rank + d,
 *         where c = min(R, size - d)
 *     at the end: all[(rank + j) mod size] = turned[j]
 *
 * Bruck et al., Efficient algorithms for all-to-all communications in multiport
 * message-passing systems, 1997.  ceil(log_k size) rounds for any size, size-1 records
 * sent.  The radix k follows the links, from 2 up to one hop.  A record of no bytes makes it a barrier. */

#include "comm/collective/cost.h"
#include "comm/comm.h"
#include "comm/monitor/length.h"

#include <stdlib.h>
#include <string.h>

/* Of the blocking collectives: they are rare, and a simulation pays for every message. */
enum { SETUP_RADIX = 16 };

static void turn_back(tally_gather *g)
{
    size_t size = (size_t)g->task.comm->size, rank = (size_t)g->task.comm->rank;

    memcpy(g->all + rank * g->record, g->turned, (size - rank) * g->record);
    memcpy(g->all, g->turned + (size - rank) * g->record, rank * g->record);
}

/* A receive and a send for each peer of a round. */
static int radix_of(const tally_gather *g)
{
    return (int)(g->task.request_count / 2) + 1;
}

static int choose_radix(const tally_comm *c, size_t record, int max_radix)
{
    const tally_network net = tally_network_of(c);

    return tally_gather_radix(&net, record, max_radix);
}

/* The records that go to a rank so far away, in a round of this reach. */
static size_t records_of(int size, int64_t reach, int64_t distance)
{
    return (size_t)(reach < size - distance ? reach : size - distance);
}

static int receiver(const tally_comm *c, int64_t distance)
{
    return (int)((c->rank - distance + c->size) % c->size);
}

static tally_status start_round(tally_gather *g, int64_t reach)
{
    tally_comm *c = g->task.comm;
    tally_request *r = g->task.requests;

    for (int64_t d = reach; d < c->size && d < reach * radix_of(g); d += reach) {
        const size_t bytes = records_of(c->size, reach, d) * g->record;

        TALLY_TRY(tally_irecv(c, (int)((c->rank + d) % c->size), g->tag,
                              g->turned + (size_t)d * g->record, bytes, r++));
        TALLY_TRY(tally_isend(c, receiver(c, d), g->tag, g->turned, bytes, r++));
    }
    return TALLY_OK;
}

void tally_gather_tell(const tally_comm *c, size_t record, tally_teller tell,
                       void *context)
{
    const int radix = choose_radix(c, record, 2 * c->size);

    for (int64_t reach = 1; reach < c->size; reach *= radix)
        for (int64_t d = reach; d < c->size && d < reach * radix; d += reach) {
            size_t n = records_of(c->size, reach, d);

            tell(context, receiver(c, d), (tally_span){0, n}, n * record);
        }
}

/* Requests come in pairs: the send is as long as the receive should be. */
static tally_status check_round(const tally_task *t)
{
    for (size_t i = 0; i < t->request_count; i += 2)
        TALLY_TRY(length_check(t, &t->requests[i], t->requests[i + 1].bytes));
    return TALLY_OK;
}

static tally_status advance(tally_task *t)
{
    tally_gather *g = (tally_gather *)t;

    for (;;) {
        int64_t reach = 1;

        for (bool done; t->oldest < t->request_count; t->oldest++) {
            TALLY_TRY(tally_test(t->comm, &t->requests[t->oldest], &done, NULL));
            if (!done) return TALLY_OK;
        }
        if (g->round >= 0) TALLY_TRY(check_round(t));
        t->oldest = 0;
        g->round++;
        for (int k = 0; k < g->round; k++)
            reach *= radix_of(g);
        if (reach >= t->comm->size) break;
        TALLY_TRY(start_round(g, reach));
    }
    turn_back(g);
    t->done = true;
    return TALLY_OK;
}

tally_status tally_gather_open(tally_gather *g, tally_comm *c, tally_channel channel,
                               int number, size_t record)
{
    const bool is_setup = channel == TALLY_CONTROL && number == TALLY_OWN_GATHER;
    const size_t count =
        2 * (size_t)(choose_radix(c, record, is_setup ? SETUP_RADIX : 2 * c->size) - 1);
    tally_request *requests = count > 2 ? calloc(count, sizeof *requests) : g->requests;

    *g = (tally_gather){.record = record, .tag = TALLY_TAG(channel, 2 * number)};
    g->task = (tally_task){
        .comm = c,
        .advance = advance,
        .requests = requests,
        .request_count = requests ? count : 0,
        .in_order = true,
        .what = record ? "all-gather of" : "barrier of",
        .unit = "bytes",
        .tag = g->tag,
        .amount = record,
        .done = true,
    };
    g->all = tally_allocate((size_t)c->size, record);
    g->turned = tally_allocate((size_t)c->size, record);
    if (!g->all || !g->turned || !requests)
        return TALLY_FAIL(MEMORY, "no memory for %d records of %zu bytes", c->size,
                          record);
    return tally_task_open(&g->task);
}

tally_status tally_gather_start(tally_gather *g, const void *mine)
{
    if (g->record) memcpy(g->turned, mine, g->record);
    g->round = -1;
    TALLY_TRY(tally_task_start(&g->task));
    return TALLY_OK;
}

tally_status tally_gather_wait(tally_gather *g)
{
    TALLY_TRY(tally_task_wait(&g->task));
    return TALLY_OK;
}

void tally_gather_close(tally_gather *g)
{
    tally_task_drop(&g->task);
    if (g->task.requests != g->requests) free(g->task.requests);
    free(g->all);
    free(g->turned);
    *g = (tally_gather){0};
}
