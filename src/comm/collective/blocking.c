/* blocking.c — barrier, gather, broadcast and agreement, for set-up.
 *
 * All wait through tasks, so that what else is under way on the comm moves on.  The
 * barrier is a gathering of records of no bytes; broadcast follows route.h;
 * agreement reduces the statuses and, only when someone failed, broadcasts the
 * sentence of the rank that failed worst.  In a large job, small records are gathered to
 * rank 0, which broadcasts only their differences.  Large records follow route.h, straight
 * into the callers' arrays. */

#include "comm/collective/blocking.h"

#include "base/allocation.h"
#include "base/status.h"
#include "comm/collective/records/delta.h"
#include "comm/collective/records/fold.h"
#include "comm/comm.h"
#include "comm/job_ranks.h"
#include "comm/pieces.h"
#include "comm/progress.h"
#include "comm/two_level.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

tally_status tally_send(tally_comm *c, int to, int tag, const void *p, size_t n)
{
    tally_request r = {0};

    TALLY_TRY(tally_isend(c, to, tag, p, n, &r));
    return tally_wait(c, &r, NULL);
}

tally_status tally_receive(tally_comm *c, int from, int tag, void *p, size_t n)
{
    tally_request r = {0};

    TALLY_TRY(tally_irecv(c, from, tag, p, n, &r));
    return tally_wait(c, &r, NULL);
}

/* ---- routes ---- */

enum { MAX_TREE_MESSAGES = 64 }; /* of a round of a broadcast */

typedef struct route_task {
    tally_task task; /* first */
    route route;
    size_t piece;  /* of a message to another host */
    size_t posted; /* requests of this round */
    tally_status status;
} route_task;

static void post(void *context, bool sends, int rank, tally_pg_buffer b)
{
    route_task *x = context;
    tally_comm *c = x->task.comm;
    const size_t piece =
        x->piece && tally_comm_link(c, rank) == TALLY_AWAY ? x->piece : 0;

    if (x->status || (b.bytes == 0 && x->route.buffer.bytes > 0)) return;
    tally_request *r = &x->task.requests[x->posted++];

    x->status =
        sends ? tally_isend_pieces(c, rank, x->task.tag, b.data, b.bytes, piece, r)
              : tally_irecv_pieces(c, rank, x->task.tag, b.data, b.bytes, piece, r);
}

static tally_status advance_route(tally_task *t)
{
    route_task *x = (route_task *)t;

    for (bool busy; !t->done && !x->status;) {
        TALLY_TRY(tally_requests_test(t->comm, t->requests, x->posted, &busy));
        if (busy) break;
        x->posted = 0;
        t->done = !route_next_round(&x->route);
    }
    return x->status;
}

/* The requests follow the route's own workspace. */
tally_status tally_route_reserve(const route *r, route_workspace *workspace)
{
    const size_t requests = ROUTE_MESSAGES * (size_t)r->size * sizeof(tally_request);

    return route_workspace_reserve(workspace, route_workspace_bytes(r) + requests);
}

tally_status tally_route_run(tally_comm *c, route r, int tag,
                             route_workspace *workspace)
{
    const bool is_tree = r.call.kind == TALLY_PG_BROADCAST,
               reduces = r.call.kind == TALLY_PG_ALL_REDUCE;
    const size_t count = is_tree ? MAX_TREE_MESSAGES : ROUTE_MESSAGES * (size_t)c->size;
    tally_request tree[MAX_TREE_MESSAGES], *requests = tree;
    route_task x = {.route = r, .piece = reduces ? tally_network_piece(c) : 0};

    if (!is_tree) {
        TALLY_TRY(tally_route_reserve(&r, workspace));
        x.route.workspace = workspace->at;
        requests = (void *)(workspace->at + route_workspace_bytes(&r));
    }
    x.route.post = post;
    x.route.context = &x;
    x.task = (tally_task){.comm = c,
                          .advance = advance_route,
                          .requests = memset(requests, 0, count * sizeof *requests),
                          .request_count = count,
                          .in_order = !x.piece,
                          .what = is_tree   ? "broadcast of"
                                  : reduces ? "all-reduce of"
                                            : "all-gather of",
                          .unit = "bytes",
                          .tag = tag,
                          .amount = r.buffer.bytes /
                                    (is_tree || reduces ? 1 : (size_t)c->size)};
    TALLY_SCOPED_PROGRESS(c);
    tally_status status = tally_task_start(&x.task);

    if (!status) status = tally_task_wait(&x.task);
    tally_task_drop(&x.task);
    return status;
}

tally_status comm_broadcast(tally_comm *c, int root, void *p, size_t n)
{
    route r = {
        {TALLY_PG_BROADCAST, .peer = root},
        c->size, c->rank, {p,                  n           }
    };

    if (route_needs_two_levels(&r)) TALLY_TRY(two_level_hosts(c, &r.hosts));
    return tally_route_run(c, r, TALLY_TAG(TALLY_CONTROL, TALLY_OWN_BROADCAST), NULL);
}

/* ---- all-gather ---- */

/* Under one lock, so that the progress thread is not woken. */
static tally_status gather(tally_gather *g, const void *mine)
{
    TALLY_SCOPED_PROGRESS(g->task.comm);
    TALLY_TRY(tally_gather_start(g, mine));
    return tally_gather_wait(g);
}

enum { MAX_DELTA_RECORD = 4096 }; /* bytes; larger records are data, and all differ */

static tally_status gather_deltas(tally_comm *c, const void *mine, size_t n, void *all)
{
    const size_t bytes = (size_t)c->size * n;
    TALLY_SCOPED unsigned char *table = NULL;

    TALLY_TRY(tally_gather_to_root(c, mine, n, &table));
    size_t length = table ? tally_delta_encode(table, bytes, n, NULL) : 0;

    TALLY_TRY(comm_broadcast(c, 0, &length, sizeof length));
    TALLY_SCOPED unsigned char *code = tally_allocate(length, 1);

    if (!code) return TALLY_FAIL(MEMORY, "no memory for %zu bytes of records", length);
    if (table) tally_delta_encode(table, bytes, n, code);
    TALLY_TRY(comm_broadcast(c, 0, code, length));
    tally_delta_decode(code, bytes, n, all);
    return TALLY_OK;
}

/* From this size on, copying the records costs more than a message for each. */
enum { MIN_DIRECT_RECORD = 32 << 10 };

static tally_status gather_directly(tally_comm *c, route r, const void *mine, size_t n)
{
    char *own = (char *)r.buffer.data + (size_t)c->rank * n;
    route_workspace workspace = {0};

    if (own != mine) memmove(own, mine, n);
    const tally_status status = tally_route_run(
        c, r, TALLY_TAG(TALLY_CONTROL, 2 * TALLY_OWN_GATHER), &workspace);

    free(workspace.at);
    return status;
}

tally_status comm_gather_all(tally_comm *c, const void *mine, size_t n, void *all)
{
    if (c->size > TALLY_MAX_ALL_GATHER_RANKS && n > 0 && n <= MAX_DELTA_RECORD)
        return gather_deltas(c, mine, n, all);
    route r = {
        {TALLY_PG_ALL_GATHER },
        c->size, c->rank, { all, (size_t)c->size * n}
    };

    if (n > MAX_DELTA_RECORD) TALLY_TRY(two_level_hosts(c, &r.hosts));
    if (r.hosts || n >= MIN_DIRECT_RECORD) return gather_directly(c, r, mine, n);
    tally_gather g;
    tally_status status = tally_gather_open(&g, c, TALLY_CONTROL, TALLY_OWN_GATHER, n);

    if (!status) status = gather(&g, mine);
    if (!status && n) memcpy(all, g.all, (size_t)c->size * n);
    tally_gather_close(&g);
    TALLY_TRY(status);
    return TALLY_OK;
}

tally_status tally_gather_new(tally_comm *c, const void *mine, size_t n, void *all)
{
    void *records = calloc((size_t)c->size, n);

    memcpy(all, &records, sizeof records);
    if (!records)
        return tally_agree(c, TALLY_FAIL(MEMORY,
                                         "no memory for %zu bytes of each of %d ranks",
                                         n, c->size));
    TALLY_TRY(tally_agree(c, TALLY_OK));
    return comm_gather_all(c, mine, n, records);
}

tally_status comm_barrier(tally_comm *c)
{
    TALLY_TRY(comm_gather_all(c, NULL, 0, NULL));
    return TALLY_OK;
}

/* ---- agreement ---- */

/* Being stopped is no failure, and ABORTED only follows from another's. */
static int weight(uint32_t status)
{
    if (status == TALLY_OK) return 0;
    if (status == TALLY_STOPPED) return 1;
    return status == TALLY_ABORTED ? 2 : 3;
}

enum { STATUSES = 256 };

/* A record is rank * STATUSES + status. */
static void keep_worse(const void *context, void *left, const void *right)
{
    uint32_t *a = left;
    const uint32_t *b = right;

    (void)context;
    if (weight(*b % STATUSES) > weight(*a % STATUSES)) *a = *b;
}

/* The worst status, and the lowest rank that has it; the same everywhere. */
static tally_status find_worst(tally_comm *c, tally_status mine, int *rank,
                               tally_status *worst)
{
    uint32_t record = (uint32_t)c->rank * STATUSES + (unsigned char)mine;

    TALLY_TRY(tally_fold_record(c, &record, sizeof record, keep_worse, NULL));
    *rank = (int)(record / STATUSES);
    *worst = (tally_status)(record % STATUSES);
    return TALLY_OK;
}

static tally_status spread_sentence(tally_comm *c, int rank, tally_status worst)
{
    struct {
        char sentence[TALLY_SENTENCE_MOST];
        tally_cause cause;
        int was_agreed; /* then it names its rank already */
    } e = {.cause = tally_error_cause(), .was_agreed = tally_error_agreed()};

    const bool was_own = tally_error_is_own();

    if (c->rank == rank && (c->size == 1 || e.was_agreed))
        snprintf(e.sentence, sizeof e.sentence, "%s", tally_error_sentence());
    else if (c->rank == rank)
        snprintf(e.sentence, sizeof e.sentence, "rank %d: %.*s",
                 tally_job_rank(c, rank), TALLY_SENTENCE_MOST - 32,
                 tally_error_sentence());
    TALLY_TRY(comm_broadcast(c, rank, &e, sizeof e));
    if (c->rank != rank) tally_error_clear();
    tally_error_set_own(e.was_agreed ? was_own : c->rank == rank);
    return tally_error_set_cause(tally_error_adopt(worst, e.sentence), e.cause);
}

tally_status tally_agree(tally_comm *c, tally_status mine)
{
    tally_status worst = TALLY_OK;
    tally_error own;
    int rank = 0;

    tally_error_save(&own);
    tally_status status = find_worst(c, mine, &rank, &worst);
    if (!status && worst) status = spread_sentence(c, rank, worst);
    if (mine && !tally_error_agreed()) { /* no agreement: my own reason says more */
        tally_error_restore(&own);
        return mine;
    }
    return status;
}
