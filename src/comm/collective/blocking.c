/* blocking.c — barrier, gather, broadcast and agreement, for set-up.
 *
 * All wait through tasks, so that what else is under way on the comm moves on.  The
 * barrier is a gathering of records of no bytes; broadcast goes down a binomial tree;
 * agreement reduces the statuses and, only when someone failed, broadcasts the
 * sentence of the rank that failed worst.  In a large job, small records are gathered to
 * rank 0, which broadcasts only their differences.  Large records go straight into the
 * callers' arrays. */

#include "comm/collective/blocking.h"

#include "base/allocation.h"
#include "comm/collective/records/delta.h"
#include "comm/collective/records/fold.h"
#include "comm/comm.h"
#include "comm/progress.h"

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

/* Under one lock, so that the progress thread is not woken. */
static tally_status gather(tally_gather *g, const void *mine)
{
    tally_progress_enter(g->task.comm);
    tally_status status = tally_gather_start(g, mine);

    if (!status) status = tally_gather_wait(g);
    tally_progress_leave(g->task.comm);
    return status;
}

enum { MAX_DELTA_RECORD = 4096 }; /* bytes; larger records are data, and all differ */

static tally_status gather_deltas(tally_comm *c, const void *mine, size_t n, void *all)
{
    const size_t bytes = (size_t)c->size * n;
    TALLY_SCOPED unsigned char *table = NULL;

    TALLY_TRY(tally_gather_to_root(c, mine, n, &table));
    size_t length = table ? tally_delta_encode(table, bytes, n, NULL) : 0;

    TALLY_TRY(tally_broadcast(c, 0, &length, sizeof length));
    TALLY_SCOPED unsigned char *code = tally_allocate(length, 1);

    if (!code) return TALLY_FAIL(MEMORY, "no memory for %zu bytes of records", length);
    if (table) tally_delta_encode(table, bytes, n, code);
    TALLY_TRY(tally_broadcast(c, 0, code, length));
    tally_delta_decode(code, bytes, n, all);
    return TALLY_OK;
}

/* From this size on, copying the records costs more than a message for each. */
enum { MIN_DIRECT_RECORD = 32 << 10 };

static tally_status advance_direct(tally_task *t)
{
    for (bool done; t->oldest < t->request_count; t->oldest++) {
        TALLY_TRY(tally_test(t->comm, &t->requests[t->oldest], &done, NULL));
        if (!done) return TALLY_OK;
    }
    t->done = true;
    return TALLY_OK;
}

static tally_status exchange_records(tally_task *t, const void *mine, size_t n,
                                     char *all)
{
    tally_comm *c = t->comm;
    tally_request *r = t->requests;
    char *own = all + (size_t)c->rank * n;

    if (own != mine) memmove(own, mine, n);
    for (int k = 1; k < c->size; k++) {
        const int from = (c->rank + k) % c->size,
                  to = (c->rank + c->size - k) % c->size;

        TALLY_TRY(tally_irecv(c, from, t->tag, all + (size_t)from * n, n, r++));
        TALLY_TRY(tally_isend(c, to, t->tag, own, n, r++));
    }
    TALLY_TRY(tally_task_start(t));
    return tally_task_wait(t);
}

static tally_status gather_directly(tally_comm *c, const void *mine, size_t n,
                                    void *all)
{
    const size_t count = 2 * ((size_t)c->size - 1);
    TALLY_SCOPED tally_request *requests = tally_allocate(count, sizeof *requests);
    tally_task task = {.comm = c,
                       .advance = advance_direct,
                       .requests = requests,
                       .request_count = count,
                       .in_order = true,
                       .what = "all-gather of",
                       .unit = "bytes",
                       .tag = TALLY_TAG(TALLY_CONTROL, 2 * TALLY_OWN_GATHER),
                       .amount = n};

    if (!requests) return TALLY_FAIL(MEMORY, "no memory for %zu messages", count);
    tally_progress_enter(c);
    const tally_status status = exchange_records(&task, mine, n, all);

    tally_task_drop(&task);
    tally_progress_leave(c);
    return status;
}

tally_status tally_gather_all(tally_comm *c, const void *mine, size_t n, void *all)
{
    if (c->size > TALLY_MAX_ALL_GATHER_RANKS && n > 0 && n <= MAX_DELTA_RECORD)
        return gather_deltas(c, mine, n, all);
    if (n >= MIN_DIRECT_RECORD) return gather_directly(c, mine, n, all);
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
    return tally_gather_all(c, mine, n, records);
}

tally_status tally_barrier(tally_comm *c)
{
    TALLY_TRY(tally_gather_all(c, NULL, 0, NULL));
    return TALLY_OK;
}

/* ---- broadcast: in the order rank - root, the parent of i is i without its lowest set
 * bit, and its children are i + 2^k for the bits below that one ---- */

enum { CHILDREN_MOST = 31 };

typedef struct spread {
    tally_task task;
    tally_request requests[1 + CHILDREN_MOST]; /* from the parent, to the children */
    void *p;
    size_t n;
    int root;
    bool passed_on;
} spread;

static tally_status pass_on(spread *s)
{
    tally_comm *c = s->task.comm;
    int place = (c->rank - s->root + c->size) % c->size;
    tally_request *r = &s->requests[1];
    int reach = 1;

    s->passed_on = true;
    while (reach < c->size && !(place & reach))
        reach <<= 1;
    for (reach >>= 1; reach > 0; reach >>= 1) {
        if (place + reach >= c->size) continue;
        TALLY_TRY(tally_isend(c, (c->rank + reach) % c->size,
                              TALLY_TAG(TALLY_CONTROL, TALLY_OWN_BROADCAST), s->p, s->n,
                              r++));
    }
    return TALLY_OK;
}

static tally_status advance(tally_task *t)
{
    spread *s = (spread *)t;
    bool busy;

    TALLY_TRY(tally_requests_test(t->comm, &s->requests[0], 1, &busy));
    if (busy) return TALLY_OK;
    if (!s->passed_on) TALLY_TRY(pass_on(s));
    TALLY_TRY(tally_requests_test(t->comm, &s->requests[1], CHILDREN_MOST, &busy));
    t->done = !busy;
    return TALLY_OK;
}

static tally_status spread_start(spread *s)
{
    tally_comm *c = s->task.comm;
    int place = (c->rank - s->root + c->size) % c->size;
    int parent = (place & (place - 1)) + s->root;

    if (place > 0)
        TALLY_TRY(tally_irecv(c, parent % c->size,
                              TALLY_TAG(TALLY_CONTROL, TALLY_OWN_BROADCAST), s->p, s->n,
                              &s->requests[0]));
    TALLY_TRY(tally_task_start(&s->task));
    return TALLY_OK;
}

tally_status tally_broadcast(tally_comm *c, int root, void *p, size_t n)
{
    spread s = {.p = p, .n = n, .root = root};

    s.task = (tally_task){.comm = c,
                          .advance = advance,
                          .requests = s.requests,
                          .request_count = 1 + CHILDREN_MOST,
                          .in_order = true,
                          .what = "broadcast of",
                          .unit = "bytes",
                          .tag = TALLY_TAG(TALLY_CONTROL, TALLY_OWN_BROADCAST),
                          .amount = n};
    tally_progress_enter(c);
    tally_status status = spread_start(&s);
    if (!status) status = tally_task_wait(&s.task);
    tally_task_drop(&s.task);
    tally_progress_leave(c);
    TALLY_TRY(status);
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
    char sentence[TALLY_SENTENCE_MOST] = "";
    bool plain = c->size == 1 || tally_error_agreed(); /* it names its rank already */

    if (c->rank == rank && plain)
        snprintf(sentence, sizeof sentence, "%s", tally_error_sentence());
    else if (c->rank == rank)
        snprintf(sentence, sizeof sentence, "rank %d: %.*s", rank,
                 TALLY_SENTENCE_MOST - 32, tally_error_sentence());
    TALLY_TRY(tally_broadcast(c, rank, sentence, sizeof sentence));
    if (c->rank != rank) tally_error_clear();
    return tally_error_adopt(worst, sentence);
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
