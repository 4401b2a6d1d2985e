/* process_ring.c — the ring all-reduce for virtual ranks, run once per process.
 *
 * In ring.c, block b starts at rank b.  Of N ranks, the next N - 1 add to it and N - 1
 * more copy its sum.  Here the first rank of a process, the leader, takes a block
 * through all c ranks of the process, first .. last, in one stage:
 *
 *     stage s    handles block last - s, which starts in this process if s < c and
 *                otherwise arrived as message s - c; sends it on as message s
 *
 * The order of each sum and the bytes between processes are those of ring.c.  But each
 * vector is read once and written once, and its rank is woken once, not 2 (N - 1)
 * times.
 * followers.h says how the leader reaches the vectors of the other ranks. */

#include "comm/transport/virtual/process_ring.h"

#include "comm/collective/in_order.h"
#include "comm/collective/move.h"
#include "comm/transport/virtual/followers.h"
#include "comm/transport/virtual/hosted.h"

#include <stdlib.h>
#include <string.h>

enum {
    CHUNK = 4096 /* values that stay in the L1 cache while all ranks are added */
};

typedef struct progress {
    int joined;          /* ranks of this process that have started the sum */
    int posted, arrived; /* messages from the left */
    int processed, sent; /* stages done; stages whose send has completed */
} progress;

/* tally_sum.house_ring, whose name is part of the public header. */
typedef struct tally_house_ring {
    tally_host_process *process;
    int left, right;     /* leaders of the neighbouring processes */
    int messages;        /* in each direction; 0 with a single process */
    bool scratch_in_mux; /* scratch comes from tally_mux_allocate */
    bool leader_only;    /* followers do not get the result */
    progress at;
    tally_real *vectors[]; /* one per local rank; valid under the lock */
} ring;

static void count_sent(void *sum, int to, tally_span about, uint64_t bytes)
{
    const tally_sum *s = sum;

    (void)about;
    tally_count_written(s->task.comm, to, s->tag, bytes);
}

/* Sends bypass the traffic counters: this records what ring.c would send. */
static void count_traffic(tally_sum *s, bool receives)
{
    tally_comm *c = s->task.comm;
    int left = (c->rank + c->size - 1) % c->size;

    tally_sum_tell(c, TALLY_SUM_RING, s->n, count_sent, s);
    if (!receives)
        tally_count_read(c, left, s->tag,
                         tally_sum_bytes(c, TALLY_SUM_RING, left, s->n));
}

/* ---- a stage ---- */

static tally_span block_of(const tally_sum *s, int stage)
{
    const tally_host_process *proc = s->house_ring->process;
    int size = s->task.comm->size, last = proc->first_rank + proc->rank_count - 1;

    return tally_ring_block((last + size - stage % size) % size, size, s->n);
}

/* The hops that a stage's block has made when it reaches the leader.  Negative if the
 * block starts at a follower. */
static int hops_of(const tally_sum *s, int stage)
{
    return stage + 1 - s->house_ring->process->rank_count;
}

/* The buffer in which a stage's block is received and from which it is sent.  A
 * finished sum goes directly into the result, unless the multiplexer would have to copy
 * it. */
static tally_real *buffer_of(const tally_sum *s, int stage)
{
    bool whole = hops_of(s, stage) >= s->task.comm->size;

    return whole && !s->house_ring->scratch_in_mux ? s->v : s->scratch;
}

/* With a single process, a block makes both laps of the ring in one stage. */
static void reduce_chunk(const tally_sum *s, int stage, size_t first, size_t n)
{
    const ring *r = s->house_ring;
    int size = s->task.comm->size, count = r->process->rank_count,
        hops = hops_of(s, stage);
    int end = r->messages && hops + count < 2 * size ? hops + count : 2 * size - 1;
    tally_real *sum = r->messages ? buffer_of(s, stage) + first : s->scratch;

    for (int hop = hops > 0 ? hops : 0; hop < end; hop++) {
        int local_rank = (hop - hops) % count;
        tally_real *v = r->vectors[local_rank] + first;

        if (hop == 0)
            memcpy(sum, v, n * sizeof *v);
        else if (hop < size)
            tally_add_to(sum, v, n);
        if (hop >= size - 1 && v != sum && (local_rank == 0 || !r->leader_only))
            memcpy(v, sum, n * sizeof *v);
    }
}

static tally_status reduce_stage(tally_sum *s, int stage)
{
    tally_span block = block_of(s, stage);

    TALLY_TRY(tally_followers_lock(s, s->house_ring->vectors));
    for (size_t i = 0; i < block.count; i += CHUNK)
        reduce_chunk(s, stage, block.first + i,
                     block.count - i < CHUNK ? block.count - i : CHUNK);
    tally_followers_unlock(s);
    return TALLY_OK;
}

/* ---- the leader ---- */

static tally_request *incoming(tally_sum *s, int message)
{
    return &s->requests[message % TALLY_SUM_DEPTH];
}

static tally_request *outgoing(tally_sum *s, int message)
{
    return &s->requests[TALLY_SUM_DEPTH + message % TALLY_SUM_DEPTH];
}

/* A block's buffer is free once its send of the previous lap has completed. */
static tally_status post_receives(tally_sum *s)
{
    ring *r = s->house_ring;
    tally_comm *c = s->task.comm;
    progress *at = &r->at;

    for (; at->posted < r->messages && at->posted - at->arrived < TALLY_SUM_DEPTH;
         at->posted++) {
        int stage = at->posted + r->process->rank_count;
        tally_span block = block_of(s, stage);

        if (stage - c->size >= at->sent) break;
        TALLY_TRY(tally_irecv(c, r->left, s->tag, buffer_of(s, stage) + block.first,
                              block.count * sizeof *s->v, incoming(s, at->posted)));
    }
    return TALLY_OK;
}

static tally_status run_next_stage(tally_sum *s)
{
    ring *r = s->house_ring;
    int stage = r->at.processed;
    tally_span block = block_of(s, stage);

    if (stage >= r->process->rank_count + r->at.arrived ||
        stage - r->at.sent >= TALLY_SUM_DEPTH)
        return TALLY_OK;
    TALLY_TRY(reduce_stage(s, stage));
    r->at.processed++;
    if (stage >= r->messages) return TALLY_OK;
    return tally_raw_isend(s->task.comm, r->right, s->tag,
                           buffer_of(s, stage) + block.first,
                           block.count * sizeof *s->v, outgoing(s, stage));
}

/* Increments *completed if the oldest outstanding request has completed. */
static tally_status test_oldest(tally_comm *c, tally_request *oldest, int *completed,
                                int started)
{
    bool done = false;

    if (*completed < started) TALLY_TRY(tally_test(c, oldest, &done, NULL));
    *completed += done;
    return TALLY_OK;
}

static tally_status advance_ring(tally_sum *s)
{
    progress *at = &s->house_ring->at, before;
    tally_comm *c = s->task.comm;

    do {
        before = *at;
        TALLY_TRY(post_receives(s));
        TALLY_TRY(run_next_stage(s));
        TALLY_TRY(test_oldest(c, incoming(s, at->arrived), &at->arrived, at->posted));
        TALLY_TRY(test_oldest(c, outgoing(s, at->sent), &at->sent, at->processed));
    } while (memcmp(at, &before, sizeof before) != 0);
    return TALLY_OK;
}

static tally_status advance_leader(tally_task *t)
{
    tally_sum *s = (tally_sum *)t;
    ring *r = s->house_ring;
    int count = r->process->rank_count;

    if (s->phase < 0) {
        s->phase = 0;
        r->at = (progress){0};
        count_traffic(s, r->messages > 0);
    }
    TALLY_TRY(tally_followers_await(s, &r->at.joined, s->requests));
    if (r->at.joined == count) TALLY_TRY(advance_ring(s));
    t->done = r->at.sent == count + r->messages;
    return t->done ? tally_followers_release(s) : TALLY_OK;
}

/* ---- followers ---- */

static tally_status advance_follower(tally_task *t)
{
    tally_sum *s = (tally_sum *)t;

    if (s->phase < 0) count_traffic(s, false);
    return tally_follower_advance(s);
}

/* ---- open and close ---- */

bool tally_process_ring_applies(const tally_comm *c)
{
    const tally_host_process *proc = tally_hosted_process(c);

    if (!proc || c->size == 1) return false;
    return proc->recovery->count < c->size || proc->mux.fault_tolerant;
}

static tally_status no_memory(const tally_sum *s)
{
    return TALLY_FAIL(MEMORY, "no memory to sum %zu values over %d ranks", s->most,
                      s->task.comm->size);
}

static tally_status open_scratch(tally_sum *s, ring *r)
{
    tally_host_process *proc = r->process;

    r->scratch_in_mux = r->messages > 0 && proc->mux.fault_tolerant;
    if (r->scratch_in_mux) {
        pthread_mutex_lock(&proc->lock);
        s->scratch = tally_mux_allocate(&proc->mux, s->most * sizeof *s->scratch);
        pthread_mutex_unlock(&proc->lock);
    } else {
        s->scratch = tally_allocate(r->messages ? s->most : CHUNK, sizeof *s->scratch);
    }
    return s->scratch ? TALLY_OK : no_memory(s);
}

tally_status tally_process_ring_open(tally_sum *s)
{
    const tally_comm *c = s->task.comm;
    tally_host_process *proc = tally_hosted_process(c);
    const tally_recovery *recovery = proc->recovery;
    bool is_leader = c->rank == proc->first_rank, alone = recovery->count == 1;
    ring *r = calloc(1, sizeof *r + (is_leader ? (size_t)proc->rank_count : 0) *
                                        sizeof *r->vectors);

    s->house_ring = r;
    if (!r) return no_memory(s);
    r->process = proc;
    r->left = tally_recovery_first_rank(recovery, (recovery->me + recovery->count - 1) %
                                                      recovery->count);
    r->right = (proc->first_rank + proc->rank_count) % c->size;
    r->messages = alone ? 0 : 2 * (c->size - 1);
    s->task.advance = is_leader ? advance_leader : advance_follower;
    s->task.in_order = false;
    return is_leader ? open_scratch(s, r) : TALLY_OK;
}

void tally_process_ring_leader_only(tally_sum *s)
{
    if (s->algorithm == TALLY_SUM_RING && s->house_ring)
        s->house_ring->leader_only = true;
}

void tally_process_ring_close(tally_sum *s)
{
    ring *r = s->house_ring;

    if (r && r->scratch_in_mux && s->scratch) {
        pthread_mutex_lock(&r->process->lock);
        tally_mux_free(&r->process->mux, s->scratch);
        pthread_mutex_unlock(&r->process->lock);
        s->scratch = NULL;
    }
    free(r);
}
