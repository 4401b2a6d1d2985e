/* reduce.c — a general all-reduce, in rank order.
 *
 *     v_i <- ((v_0,i + v_1,i) + v_2,i) + ...        or minimum, maximum, product
 *
 * The ranks of one node reduce in shared memory (shm.c).  Otherwise each rank owns a shard:
 * it receives every rank's values, combines them and sends the result to all; or, where one
 * hop is faster, each combines all.  In a large job, rank 0 combines a few values alone.  All
 * of these give the same bits.  Between nodes, long sums of tally_real use sum.c, which is
 * faster and adds in another order.
 *
 * The communicator keeps its window, and a plan for each power of two that a length was
 * rounded up to.  All ranks make the same calls, so they open these in the same call.  Closing
 * them is local. */

#include "comm/collective/reduce.h"

#include "base/allocation.h"
#include "base/scalar.h"
#include "base/system/running_clock.h"
#include "comm/collective/butterfly/merge.h"
#include "comm/collective/cost.h"
#include "comm/collective/records/fold.h"
#include "comm/collective/shm.h"
#include "comm/collective/sum.h"
#include "comm/comm.h"
#include "comm/nodes.h"
#include "comm/polling.h"
#include "comm/process_group/reduction.h"
#include "comm/progress.h"
#include "comm/tags.h"

#include <sched.h>
#include <stdatomic.h>
#include <stdlib.h>

enum {
    MAX_ROOT_BYTES = 256,
    LONG_VALUES = 1 << 14,
    MAX_PLAN_VALUES = 1 << 23,   /* longer vectors go in pieces */
    MAX_ONE_HOP_BYTES = 4 << 10, /* to all ranks together, on any link */
    /* Mapping a window takes milliseconds, which a few short vectors do not repay. */
    SHORT_CALLS_WITHOUT_WINDOW = 32,
    MAX_WINDOWS = 16, /* of a process, which may have hundreds of communicators */
    MAX_POLLS = 1000,
};

static const tally_pg_dtype dtypes[] = {[TALLY_FLOAT32] = TALLY_PG_FLOAT32,
                                        [TALLY_FLOAT64] = TALLY_PG_FLOAT64,
                                        [TALLY_INT32] = TALLY_PG_INT32,
                                        [TALLY_INT64] = TALLY_PG_INT64};
static const tally_pg_reduction operators[] = {[TALLY_ADD] = TALLY_PG_SUM,
                                               [TALLY_MULTIPLY] = TALLY_PG_PRODUCT,
                                               [TALLY_LEAST] = TALLY_PG_MIN,
                                               [TALLY_LARGEST] = TALLY_PG_MAX};

typedef struct reduction {
    tally_pg_call call;
    int ranks;
} reduction;

typedef struct plan_key {
    size_t capacity, value_bytes;
    bool is_sum; /* else it is sharded */
    int owners;
} plan_key;

typedef struct plan {
    plan_key key;
    tally_sum sum;
    tally_sharded sharded;
    struct plan *next;
} plan;

typedef struct reduce_cache {
    tally_task task; /* first: the reduction in shared memory */
    tally_request awaited;
    tally_shm *shm;
    double waits_since; /* 0: the reduction has not had to wait yet */
    int short_calls;
    bool is_window_denied;
    plan *plans;
} reduce_cache;

static reduction reduction_of(const tally_comm *c, tally_kind kind, tally_operator how)
{
    const tally_pg_call call = {.dtype = dtypes[kind], .reduction = operators[how]};

    return (reduction){call, c->size};
}

/* ---- by messages ---- */

static tally_status combine(void *context, const void *const *inputs, size_t first,
                            size_t units, void *result)
{
    const reduction *r = context;

    (void)first;
    tally_pg_reduce(&r->call, inputs, r->ranks,
                    units * tally_pg_dtype_size(r->call.dtype), result);
    return TALLY_OK;
}

static bool is_for_root(const reduction *r, size_t n)
{
    return r->ranks > TALLY_MAX_ALL_GATHER_RANKS &&
           n * tally_pg_dtype_size(r->call.dtype) <= MAX_ROOT_BYTES;
}

static tally_status reduce_at_root(tally_comm *c, reduction *r, void *v, size_t n)
{
    const size_t bytes = n * tally_pg_dtype_size(r->call.dtype);
    TALLY_SCOPED char *all = NULL;

    TALLY_TRY(tally_gather_to_root(c, v, bytes, &all));
    if (all) {
        TALLY_SCOPED const void **inputs =
            tally_allocate((size_t)c->size, sizeof *inputs);

        if (!inputs) return TALLY_FAIL(MEMORY, "no memory for %d inputs", c->size);
        for (int rank = 0; rank < c->size; rank++)
            inputs[rank] = all + (size_t)rank * bytes;
        combine(r, inputs, 0, n, v);
    }
    return tally_broadcast(c, 0, v, bytes);
}

static plan_key key_for(const tally_comm *c, const reduction *r, size_t n,
                        bool may_use_sum)
{
    const size_t size = tally_pg_dtype_size(r->call.dtype);
    const bool is_sum =
        may_use_sum && n >= LONG_VALUES && tally_pg_sums_reals(&r->call);

    return (plan_key){n, size, is_sum,
                      is_sum ? 0 : tally_group_for(c, n * size, 1).owners};
}

static tally_status open_plan(plan *p, tally_comm *c)
{
    const plan_key *k = &p->key;
    const tally_group group = {.size = c->size, .me = c->rank, .owners = k->owners};

    if (k->is_sum)
        return tally_sum_open(&p->sum, c, CALL_CHANNEL, ALL_REDUCE_NUMBER,
                              TALLY_SUM_AUTO, k->capacity);
    return tally_sharded_open_among(&p->sharded, c, group, CALL_CHANNEL,
                                    ALL_REDUCE_NUMBER, k->value_bytes, k->value_bytes,
                                    k->capacity, combine, NULL);
}

static tally_status run_plan(plan *p, reduction *r, void *v, size_t n)
{
    if (p->key.is_sum) return tally_sum_run(&p->sum, v, n);
    p->sharded.context = r;
    TALLY_TRY(tally_sharded_start(&p->sharded, v, v, n));
    return tally_sharded_wait(&p->sharded);
}

static void close_plan(plan *p)
{
    tally_sum_close(&p->sum);
    tally_sharded_close(&p->sharded);
}

static tally_status reduce_once(tally_comm *c, reduction *r, void *v, size_t n)
{
    if (is_for_root(r, n)) return reduce_at_root(c, r, v, n);
    plan p = {.key = key_for(c, r, n, true)};
    tally_status status = tally_agree(c, open_plan(&p, c));

    if (!status) status = run_plan(&p, r, v, n);
    close_plan(&p);
    return status;
}

/* ---- the plans that a communicator keeps ---- */

static void close_plans(reduce_cache *cache)
{
    while (cache->plans) {
        plan *p = cache->plans;

        cache->plans = p->next;
        close_plan(p);
        free(p);
    }
}

static plan *find_plan(const reduce_cache *cache, plan_key k)
{
    for (plan *p = cache->plans; p; p = p->next)
        if (p->key.capacity == k.capacity && p->key.value_bytes == k.value_bytes &&
            p->key.is_sum == k.is_sum && p->key.owners == k.owners)
            return p;
    return NULL;
}

static tally_status add_plan(reduce_cache *cache, plan_key key)
{
    plan *p = malloc(sizeof *p);

    if (!p) return TALLY_FAIL(MEMORY, "no memory for an all-reduce");
    *p = (plan){.key = key, .next = cache->plans};
    cache->plans = p;
    return open_plan(p, cache->task.comm);
}

static tally_status reduce_by_plan(reduce_cache *cache, reduction *r, char *v, size_t n)
{
    tally_comm *c = cache->task.comm;
    /* On one node, sum.c would map a window of its own. */
    plan_key key = key_for(c, r, n, !tally_shm_works(c));
    tally_status status = TALLY_OK;

    /* The order of an old run's sums depends on their exact length. */
    if (is_for_root(r, n) || (key.is_sum && tally_network_of(c).adds_by_table))
        return reduce_once(c, r, v, n);
    if (n * key.value_bytes * (size_t)c->size <= MAX_ONE_HOP_BYTES) key.owners = 0;
    key.capacity = 1;
    while (key.capacity < tally_min(n, MAX_PLAN_VALUES))
        key.capacity *= 2;
    plan *p = find_plan(cache, key);

    if (!p) {
        status = tally_agree(c, add_plan(cache, key));
        p = cache->plans;
    }
    for (size_t i = 0; p && !status && i < n; i += key.capacity)
        status =
            run_plan(p, r, v + i * key.value_bytes, tally_min(n - i, key.capacity));
    if (status) close_plans(cache); /* no request may refer to v any longer */
    return status;
}

/* ---- in shared memory ---- */

static atomic_int window_count;

/* Returns the rank that is still awaited, or -1.  A rank with its own CPU polls for some
 * microseconds: if it yielded after each chunk, any other process would stall all ranks. */
static int poll_window(const reduce_cache *cache)
{
    int awaited = tally_shm_advance(cache->shm);

    if (awaited < 0) return awaited;
    if (tally_polling_seconds() < TALLY_POLL_LONG) {
        sched_yield(); /* the awaited rank may need this CPU */
        return tally_shm_advance(cache->shm);
    }
    for (int poll = 0; awaited >= 0 && poll < MAX_POLLS; poll++)
        awaited = tally_shm_advance(cache->shm);
    return awaited;
}

static tally_status advance_shm(tally_task *t)
{
    reduce_cache *cache = (reduce_cache *)t;

    cache->awaited.peer = poll_window(cache);
    t->done = cache->awaited.peer < 0;
    if (t->done || t->comm->limit <= 0) return TALLY_OK;
    if (cache->waits_since <= 0) cache->waits_since = tally_running_seconds();
    if (tally_running_seconds() - cache->waits_since < t->comm->limit) return TALLY_OK;
    return TALLY_FAIL(NETWORK, "rank %d has not finished an all-reduce after %g s",
                      cache->awaited.peer, t->comm->limit);
}

static void close_window(reduce_cache *cache)
{
    if (cache->shm) window_count--;
    tally_shm_close(cache->shm, false);
    cache->shm = NULL;
}

/* Without space for a window, the ranks go on with messages. */
static tally_status open_window(reduce_cache *cache)
{
    tally_comm *c = cache->task.comm;
    uint64_t is_denied =
        window_count >= MAX_WINDOWS || (c->rank == 0 && !tally_shm_private_fits(c));

    /* Unlike the mapping, this advances other collectives and can time out. */
    TALLY_TRY(tally_merge_max(c, &is_denied));
    cache->is_window_denied = is_denied;
    if (is_denied) return TALLY_OK;
    tally_status status = tally_shm_open_private(&cache->shm, c);

    if (cache->shm) window_count++;
    status = tally_agree(c, c->cramped ? TALLY_OK : status);
    if (status) close_window(cache);
    return status;
}

/* A task reads the clock several times, which takes as long as a short reduction.  It is
 * needed only to wait, to advance other tasks, and for the watchdog and the trace. */
static tally_status finish_in_window(reduce_cache *cache)
{
    tally_task *t = &cache->task;
    const tally_comm *c = t->comm;

    if (t->amount < LONG_VALUES && !c->tasks && !c->watch && !c->trace &&
        poll_window(cache) < 0)
        return TALLY_OK;
    TALLY_TRY(tally_task_start(t));
    return tally_task_wait(t);
}

static tally_status reduce_in_window(reduce_cache *cache, const reduction *r, void *v,
                                     size_t n)
{
    tally_task *t = &cache->task;
    const size_t bytes = n * tally_pg_dtype_size(r->call.dtype);

    t->amount = n;
    cache->waits_since = 0;
    tally_shm_start_reduction(cache->shm, &r->call, v, bytes);
    const tally_status status = finish_in_window(cache);

    tally_count_modelled(t->comm, t->tag, tally_divide_up(bytes, sizeof(tally_real)));
    if (status) {
        tally_task_drop(t);
        close_window(cache);
        return status;
    }
    const int other = tally_shm_mismatch(cache->shm);

    if (other < 0) return TALLY_OK;
    return TALLY_FAIL(MISMATCH,
                      "rank %d has an all-reduce of %zu %s values, but rank %d passed "
                      "another length, type or operator",
                      t->comm->rank, n, tally_pg_dtype_name(r->call.dtype), other);
}

/* ---- the calls ---- */

/* The communicator is closing, and may have outlived the watchdog and the trace that it
 * has borrowed from its parent. */
static void close_cache(reduce_cache *cache)
{
    cache->task.comm->watch = NULL;
    cache->task.comm->trace = NULL;
    close_plans(cache);
    close_window(cache);
    free(cache);
}

static tally_status open_cache(tally_comm *c)
{
    TALLY_TRY(tally_comm_explore(c));
    reduce_cache *cache = calloc(1, sizeof *cache);

    if (!cache) return TALLY_FAIL(MEMORY, "no memory for an all-reduce");
    cache->awaited.tag = TALLY_TAG(CALL_CHANNEL, 2 * ALL_REDUCE_NUMBER);
    cache->task = (tally_task){.comm = c,
                               .advance = advance_shm,
                               .requests = &cache->awaited,
                               .request_count = 1,
                               .spins = true,
                               .what = "all-reduce of",
                               .unit = "values",
                               .tag = cache->awaited.tag,
                               .done = true};
    c->topology->reduce_cache = cache;
    c->topology->close_reduce_cache = close_cache;
    return TALLY_OK;
}

static tally_status reduce_cached(tally_comm *c, reduction *r, void *v, size_t n)
{
    if (!c->topology || !c->topology->reduce_cache) TALLY_TRY(open_cache(c));
    reduce_cache *cache = c->topology->reduce_cache;

    if (!cache->shm && !cache->is_window_denied && tally_shm_works(c) &&
        (n >= LONG_VALUES || ++cache->short_calls > SHORT_CALLS_WITHOUT_WINDOW))
        TALLY_TRY(open_window(cache));
    return cache->shm ? reduce_in_window(cache, r, v, n)
                      : reduce_by_plan(cache, r, v, n);
}

/* Under one lock, so that the progress thread is not woken. */
static tally_status reduce(tally_comm *c, reduction r, void *v, size_t n, bool caches)
{
    if (c->size == 1 || n == 0) return TALLY_OK;
    tally_progress_enter(c);
    const tally_status status =
        caches ? reduce_cached(c, &r, v, n) : reduce_once(c, &r, v, n);

    tally_progress_leave(c);
    return status;
}

tally_status tally_all_reduce_once(tally_comm *c, void *v, size_t n, tally_kind kind,
                                   tally_operator how)
{
    return reduce(c, reduction_of(c, kind, how), v, n, false);
}

tally_status tally_all_reduce(tally_comm *c, void *v, size_t n, tally_kind kind,
                              tally_operator how)
{
    if ((unsigned)kind > TALLY_INT64 || (unsigned)how > TALLY_LARGEST)
        return TALLY_FAIL(OPTION,
                          "the type or the operator of an all-reduce is unknown");
    return reduce(c, reduction_of(c, kind, how), v, n, true);
}
