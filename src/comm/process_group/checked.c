/* checked.c — the blocking collectives of programs, which compare their calls between the ranks.
 *
 * Each call begins as the same all-reduce, so that ranks with different calls still meet.  It carries a hash of
 * the signature and short data, or in shared memory (shm.c) a whole all-reduce.  Other data follow by their own
 * algorithm.  A short broadcast or all-gather is a bitwise OR, to which other ranks give zeros.
 *
 * The communicator keeps its window and its workspace.  All ranks make the same calls, so they open these in the
 * same call.  Closing them is local. */

#include "comm/process_group/checked.h"

#include "base/allocation.h"
#include "base/scalar.h"
#include "base/system/running_clock.h"
#include "comm/collective/butterfly/merge.h"
#include "comm/collective/records/fold.h"
#include "comm/collective/reduce.h"
#include "comm/collective/shm.h"
#include "comm/collective/sum.h"
#include "comm/job_ranks.h"
#include "comm/monitor/mismatch.h"
#include "comm/nodes.h"
#include "comm/process_group/reduction.h"
#include "comm/process_group/signature.h"
#include "comm/progress.h"
#include "comm/tags.h"

#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <xxhash.h>

enum {
    MAX_CARRIED_BYTES = 256,
    /* In an all-gather they share the link, whereas a tree begins within the host. */
    MAX_GATHERING_RANKS_PER_HOST = 4,
    LONG_BYTES = 64 << 10,
    /* Mapping a window takes milliseconds, which a few short vectors do not repay. */
    SHORT_CALLS_WITHOUT_WINDOW = 32,
    MAX_WINDOWS = 16, /* of a process, which may have hundreds of communicators */
};

static const tally_pg_call barrier = {TALLY_PG_BARRIER};

typedef struct record {
    uint64_t hash; /* odd, or 0 once the ranks are known to differ */
    uint64_t data[MAX_CARRIED_BYTES / sizeof(uint64_t)];
} record;

typedef struct reduce_cache {
    tally_task task;         /* first: the reduction in shared memory */
    tally_gather gather;     /* of records; zeroed until needed */
    tally_pg_call operation; /* on their data */
    bool gathers; /* else the records go up a tree, and their reduction down */
    size_t room;  /* bytes of data in a record */
    tally_request awaited;
    tally_shm *shm;
    double waits_since; /* 0: the reduction has not had to wait yet */
    int short_calls;
    bool is_window_denied;
    reduce_workspace *workspace;
    const void *inputs[]; /* the data in the record of each rank */
} reduce_cache;

/* ---- by messages ---- */

/* All records have one length, so a short call pays for their room: at most 5 % of its time. */
static void choose_exchange(reduce_cache *cache)
{
    const tally_network net = tally_network_of(cache->task.comm);
    const size_t word = sizeof(uint64_t);

    cache->gathers = net.ranks <= TALLY_MAX_ALL_GATHER_RANKS ||
                     (tally_ranks_per_node(&net) <= MAX_GATHERING_RANKS_PER_HOST &&
                      tally_cost_gather(&net, 2 * word).seconds <=
                          tally_fold_cost(&net, 2 * word).seconds);
    tally_transfer (*cost)(const tally_network *, size_t) =
        cache->gathers ? tally_cost_gather : tally_fold_cost;
    const double limit = 1.05 * cost(&net, 2 * word).seconds;

    cache->room = MAX_CARRIED_BYTES;
    while (cache->room > word && cost(&net, word + cache->room).seconds > limit)
        cache->room /= 2;
}

static tally_status reduce_records(reduce_cache *cache, record *r, size_t bytes)
{
    tally_comm *c = cache->task.comm;
    tally_gather *g = &cache->gather;
    const size_t size = sizeof r->hash + cache->room, words = size / sizeof r->hash;
    TALLY_SCOPED uint64_t *at_root = NULL;

    if (cache->gathers && !g->all)
        TALLY_TRY(tally_gather_open(g, c, CALL_CHANNEL, SIGNATURE_NUMBER, size));
    g->task.what = cache->task.what;
    g->task.amount = cache->task.amount;
    TALLY_TRY(cache->gathers ? tally_gather_start(g, r)
                             : tally_gather_to_root(c, r, size, &at_root));
    if (cache->gathers) TALLY_TRY(tally_gather_wait(g));
    const uint64_t *all = cache->gathers ? (void *)g->all : at_root;

    for (size_t rank = 0; all && rank < (size_t)c->size; rank++) {
        if (all[rank * words] != r->hash) r->hash = 0;
        cache->inputs[rank] = all + rank * words + 1;
    }
    if (all)
        tally_pg_reduce(&cache->operation, cache->inputs, c->size, c->size, bytes,
                        r->data);
    return cache->gathers ? TALLY_OK : comm_broadcast(c, 0, r, size);
}

/* ---- in shared memory ---- */

static atomic_int window_count;

static tally_status advance_shm(tally_task *t)
{
    reduce_cache *cache = (reduce_cache *)t;

    cache->awaited.peer = tally_shm_poll(cache->shm, NULL);
    t->done = cache->awaited.peer < 0;
    if (t->done || t->comm->limit <= 0) return TALLY_OK;
    if (cache->waits_since <= 0) cache->waits_since = tally_running_seconds();
    if (tally_running_seconds() - cache->waits_since < t->comm->limit) return TALLY_OK;
    return TALLY_FAIL(NETWORK, "rank %d has not finished a collective after %g s",
                      tally_job_rank(t->comm, cache->awaited.peer), t->comm->limit);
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

    if (t->amount < LONG_BYTES && !c->tasks && !c->watch && !c->trace &&
        tally_shm_poll(cache->shm, NULL) < 0)
        return TALLY_OK;
    TALLY_TRY(tally_task_start(t));
    return tally_task_wait(t);
}

static tally_status reduce_in_window(reduce_cache *cache, void *v, size_t bytes,
                                     uint64_t *hash)
{
    tally_task *t = &cache->task;

    cache->waits_since = 0;
    tally_shm_start_reduction(cache->shm, &cache->operation, v, bytes, *hash);
    const tally_status status = finish_in_window(cache);

    tally_count_modelled(t->comm, t->tag, tally_divide_up(bytes, sizeof(tally_real)));
    if (tally_shm_has_mismatch(cache->shm)) *hash = 0;
    if (status) {
        tally_task_drop(t);
        close_window(cache);
    }
    return status;
}

/* ---- the calls ---- */

/* The communicator is closing, and may have outlived the watchdog and the trace that it
 * has borrowed from its parent. */
static void close_cache(reduce_cache *cache)
{
    cache->task.comm->watch = NULL;
    cache->task.comm->trace = NULL;
    reduce_workspace_free(cache->workspace);
    tally_gather_close(&cache->gather);
    close_window(cache);
    free(cache);
}

static tally_status open_cache(tally_comm *c)
{
    TALLY_TRY(tally_comm_explore(c));
    if (c->topology->reduce_cache) return TALLY_OK;
    reduce_cache *cache =
        tally_allocate(1, sizeof *cache + (size_t)c->size * sizeof *cache->inputs);

    if (!cache || !(cache->workspace = reduce_workspace_new())) {
        free(cache);
        return TALLY_FAIL(MEMORY, "no memory for an all-reduce");
    }
    cache->awaited.tag = TALLY_TAG(CALL_CHANNEL, 2 * SIGNATURE_NUMBER);
    cache->task = (tally_task){.comm = c,
                               .advance = advance_shm,
                               .requests = &cache->awaited,
                               .request_count = 1,
                               .spins = true,
                               .unit = "bytes",
                               .tag = cache->awaited.tag,
                               .done = true};
    choose_exchange(cache);
    c->topology->reduce_cache = cache;
    c->topology->close_reduce_cache = close_cache;
    return TALLY_OK;
}

tally_status tally_all_reduce_window(tally_comm *c, tally_shm **shm)
{
    TALLY_TRY(open_cache(c));
    if (tally_shm_works(c)) TALLY_TRY(open_window(c->topology->reduce_cache));
    *shm = c->topology->reduce_cache->shm;
    return TALLY_OK;
}

/* The all-reduce with which a call begins.  *is_done: it has moved the data, too. */
static tally_status begin(reduce_cache *cache, const tally_pg_call *call, char *v,
                          size_t bytes, uint64_t *hash, bool *is_done)
{
    const tally_comm *c = cache->task.comm;
    const bool reduces = call->kind == TALLY_PG_ALL_REDUCE && bytes > 0;
    tally_span own = {0, reduces || call->peer == c->rank ? bytes : 0};

    cache->operation =
        reduces ? *call
                : (tally_pg_call){.dtype = TALLY_PG_UINT64, .reduction = TALLY_PG_BOR};
    *is_done = reduces && cache->shm;
    if (*is_done) return reduce_in_window(cache, v, bytes, hash);
    if (call->kind == TALLY_PG_ALL_GATHER)
        own = tally_sharded_shard(c->rank, c->size, bytes);
    /* Where all records reach every rank, each holds only its own part of an all-gather. */
    const bool has_parts =
        call->kind == TALLY_PG_ALL_GATHER && !cache->shm && cache->gathers;
    record r = {*hash};

    *is_done =
        (has_parts ? own.count : bytes) <= (cache->shm ? sizeof r.data : cache->room);
    const size_t carried =
        *is_done && !has_parts ? tally_round_up(bytes, sizeof *r.data) : 0;
    if (*is_done && own.count)
        memcpy((char *)r.data + (has_parts ? 0 : own.first), v + own.first, own.count);
    const tally_status status = cache->shm
                                    ? reduce_in_window(cache, r.data, carried, &r.hash)
                                    : reduce_records(cache, &r, carried);

    *hash = r.hash;
    if (status) tally_gather_close(&cache->gather);
    if (status || !r.hash || !*is_done || bytes == 0) return status;
    if (!has_parts) memcpy(v, r.data, bytes);
    for (size_t rank = 0; has_parts && rank < (size_t)c->size; rank++)
        memcpy(v + rank * own.count, cache->inputs[rank], own.count);
    return TALLY_OK;
}

static tally_status run(tally_comm *c, const tally_pg_call *call, char *v, size_t bytes,
                        const char *description)
{
    const bool reduces = call->kind == TALLY_PG_ALL_REDUCE;
    const tally_pg_signature s = {
        .context = description ? XXH3_64bits(description, strlen(description)) : 0,
        .bytes = call->kind == TALLY_PG_ALL_GATHER ? bytes / (size_t)c->size : bytes,
        .root = call->peer,
        .kind = (uint8_t)call->kind,
        .dtype = (uint8_t)call->dtype,
        .reduction = (uint8_t)call->reduction,
        .is_collective = true};
    uint64_t own_hash = XXH3_64bits(&s, sizeof s) | 1, hash = own_hash;
    char text[TALLY_PG_SIGNATURE_TEXT];
    bool is_done;

    TALLY_TRY(open_cache(c));
    reduce_cache *cache = c->topology->reduce_cache;

    cache->task.what = reduces                            ? "all-reduce of"
                       : call->kind == TALLY_PG_BARRIER   ? "barrier of"
                       : call->kind == TALLY_PG_BROADCAST ? "broadcast of"
                                                          : "all-gather of";
    cache->task.amount = bytes;
    TALLY_TRY(begin(cache, call, v, bytes, &hash, &is_done));
    if (!hash) {
        tally_pg_signature_print(&s, text);
        return tally_mismatch_report(c, "a collective", own_hash,
                                     description ? description : text);
    }
    if (!cache->shm && !cache->is_window_denied && tally_shm_works(c) &&
        ((reduces && bytes >= LONG_BYTES) ||
         ++cache->short_calls > SHORT_CALLS_WITHOUT_WINDOW))
        TALLY_TRY(open_window(cache));
    if (is_done || bytes == 0) return TALLY_OK;
    if (call->kind == TALLY_PG_BROADCAST)
        return comm_broadcast(c, call->peer, v, bytes);
    if (!reduces) return comm_gather_all(c, v + (size_t)c->rank * s.bytes, s.bytes, v);
    return cache->shm ? reduce_in_window(cache, v, bytes, &hash)
                      : reduce_by_messages(c, cache->workspace, call, v,
                                           bytes / tally_pg_dtype_size(call->dtype));
}

/* Under one lock, so that the progress thread is not woken.  A rank that refuses its arguments
 * takes part with that error, so that the others do not wait for it. */
static tally_status run_or_refuse(tally_comm *c, tally_status refusal,
                                  const tally_pg_call *call, void *v, size_t bytes,
                                  const char *description)
{
    if (c->size == 1) return refusal;
    TALLY_SCOPED_PROGRESS(c);
    const tally_status status = refusal
                                    ? run(c, &barrier, NULL, 0, tally_error_sentence())
                                    : run(c, call, v, bytes, description);

    return status ? status : refusal;
}

tally_status tally_pg_run(tally_comm *c, const tally_pg_call *call, void *data,
                          size_t bytes, const char *description)
{
    const tally_status refusal =
        call->kind > TALLY_PG_ALL_REDUCE || (call->kind == TALLY_PG_BARRIER && bytes)
            ? TALLY_FAIL(
                  OPTION,
                  "expected a broadcast, an all-reduce, or a barrier without data")
            : tally_pg_call_check(call, NULL, &(tally_pg_buffer){data, bytes}, c->rank,
                                  c->size);

    return run_or_refuse(c, refusal, call, data, bytes, description);
}

tally_status tally_barrier(tally_comm *c)
{
    return run_or_refuse(c, TALLY_OK, &barrier, NULL, 0, NULL);
}

tally_status tally_broadcast(tally_comm *c, int root, void *p, size_t n)
{
    return tally_pg_run(
        c, &(tally_pg_call){TALLY_PG_BROADCAST, .peer = root, .output_count = 1}, p, n,
        NULL);
}

tally_status tally_gather_all(tally_comm *c, const void *mine, size_t n, void *all)
{
    if (n) memmove((char *)all + (size_t)c->rank * n, mine, n);
    return run_or_refuse(c, TALLY_OK, &(tally_pg_call){TALLY_PG_ALL_GATHER}, all,
                         (size_t)c->size * n, NULL);
}

tally_status tally_all_reduce(tally_comm *c, void *v, size_t n, tally_kind kind,
                              tally_operator how)
{
    if ((unsigned)kind > TALLY_INT64 || (unsigned)how > TALLY_LARGEST)
        return run_or_refuse(
            c,
            TALLY_FAIL(OPTION, "the type or the operator of an all-reduce is unknown"),
            &barrier, NULL, 0, NULL);
    const tally_pg_call call = reduce_call_of(kind, how);

    return run_or_refuse(c, TALLY_OK, &call, v, n * tally_pg_dtype_size(call.dtype),
                         NULL);
}

/* These arguments choose the messages, so that the lengths of those would not show every difference. */
tally_status tally_sum_open(tally_sum *s, tally_comm *c, tally_channel channel,
                            int number, tally_sum_algorithm algorithm, size_t most)
{
    if (channel_is_of_program(channel)) {
        char text[TALLY_PG_SIGNATURE_TEXT];

        *s = (tally_sum){0};
        snprintf(text, sizeof text,
                 "tally_sum_open of number %d with algorithm %d for %zu values", number,
                 (int)algorithm, most);
        TALLY_TRY(run_or_refuse(c, TALLY_OK, &barrier, NULL, 0, text));
    }
    return tally_sum_open_as(s, c, channel, number, &(tally_sum_choice){algorithm},
                             most);
}
