/* operations.c — the operations of `tally bench collective`, and the results they must give.
 *
 * The five collectives are those that training uses.  The other two are the message patterns of
 * the trainers that use none: a parameter server, and layer-parallel ADMM or a pipeline. */

#include "tools/bench/collective/operations.h"

#include "comm/collective/sum.h"
#include "comm/tags.h"

#include <math.h>

enum { TAG = TALLY_TAG(TALLY_CONTROL, 2 * BENCH_NUMBER), PERIOD = 1021 };

/* ---- inputs: small integers, whose sums are exact in any order ---- */

static double input(const bench_operands *o, int rank, size_t i)
{
    return (double)((i + o->repeat) % PERIOD) + rank;
}

static double sum_of_inputs(const bench_operands *o, size_t i)
{
    const double ranks = o->comm->size;

    return ranks * input(o, 0, i) + ranks * (ranks - 1) / 2;
}

static bool equals(tally_real value, double expected)
{
    return fabs((double)value - expected) <= 0;
}

static int owner_of(const bench_operands *o, size_t i)
{
    return (int)(i / o->block);
}

static size_t bytes_of(const bench_operands *o)
{
    return o->n * sizeof *o->v;
}

static tally_status open_inbox(bench_operands *o, size_t values)
{
    o->inbox = tally_arena_allocate(&o->memory, values, sizeof *o->inbox);
    return tally_arena_check(&o->memory, "a receive buffer of %zu values", values);
}

/* ---- all-reduce ---- */

static tally_status open_all_reduce(bench_operands *o)
{
    return tally_sum_open(&o->sum, o->comm, TALLY_CONTROL, BENCH_NUMBER, TALLY_SUM_AUTO,
                          o->n);
}

static tally_status all_reduce(bench_operands *o)
{
    return tally_sum_run(&o->sum, o->v, o->n);
}

static bool is_sum(const bench_operands *o, size_t i, bool native)
{
    (void)native;
    return equals(o->v[i], sum_of_inputs(o, i));
}

/* ---- all-gather and reduce-scatter ---- */

static tally_status open_all_gather(bench_operands *o)
{
    return all_gather_open(&o->transfer, o->comm, TAG, o->n, 1);
}

static tally_status open_reduce_scatter(bench_operands *o)
{
    TALLY_TRY(open_inbox(o, reduce_scatter_inbox(o->comm, o->n)));
    return reduce_scatter_open(&o->transfer, o->comm, TAG, o->n, o->inbox);
}

static tally_status transfer_shards(bench_operands *o)
{
    TALLY_TRY(shard_transfer_start(&o->transfer, o->v));
    return tally_task_wait(&o->transfer.task);
}

static bool is_gathered(const bench_operands *o, size_t i, bool native)
{
    (void)native;
    return equals(o->v[i], input(o, owner_of(o, i), i));
}

static bool is_scattered(const bench_operands *o, size_t i, bool native)
{
    return owner_of(o, i) != o->comm->rank ||
           equals(native ? o->out[i] : o->v[i], sum_of_inputs(o, i));
}

/* ---- broadcast ---- */

static tally_status broadcast(bench_operands *o)
{
    return comm_broadcast(o->comm, 0, o->v, bytes_of(o));
}

static bool is_from_root(const bench_operands *o, size_t i, bool native)
{
    (void)native;
    return equals(o->v[i], input(o, 0, i));
}

/* ---- all-to-all ---- */

static tally_status open_all_to_all(bench_operands *o)
{
    const size_t bytes = o->block * sizeof *o->v;

    for (size_t r = 0; r < (size_t)o->comm->size; r++) {
        o->blocks[r] = o->v + r * o->block;
        o->block_bytes[r] = bytes;
    }
    return tally_alltoall_open(&o->alltoall, o->comm, TALLY_CONTROL, BENCH_NUMBER,
                               bytes);
}

static tally_status all_to_all(bench_operands *o)
{
    const tally_letters messages = {o->blocks, o->block_bytes};

    TALLY_TRY(tally_alltoall_start(&o->alltoall, &messages, o->block_bytes));
    return tally_alltoall_wait(&o->alltoall);
}

static bool is_transposed(const bench_operands *o, size_t i, bool native)
{
    const int from = owner_of(o, i);
    const size_t k = i % o->block;
    const tally_real *block = native ? o->out + (i - k) : o->alltoall.letter[from];

    return equals(block[k], input(o, from, (size_t)o->comm->rank * o->block + k));
}

/* ---- push-pull: each worker sends a vector to rank 0, which replies with its own ---- */

static tally_status wait_for_all(bench_operands *o)
{
    for (int k = 0; k < 2 * o->comm->size; k++)
        if (o->requests[k].active)
            TALLY_TRY(tally_wait(o->comm, &o->requests[k], NULL));
    return TALLY_OK;
}

static tally_status start_swap(bench_operands *o, int peer, tally_real *into)
{
    tally_comm *c = o->comm;

    TALLY_TRY(tally_irecv(c, peer, TAG, into, bytes_of(o), &o->requests[peer]));
    return tally_isend(c, peer, TAG, o->v, bytes_of(o), &o->requests[c->size + peer]);
}

static tally_status open_push_pull(bench_operands *o)
{
    return o->comm->rank == 0 ? open_inbox(o, (size_t)o->comm->size * o->n) : TALLY_OK;
}

static tally_status serve(bench_operands *o)
{
    tally_comm *c = o->comm;

    for (int r = 1; r < c->size; r++)
        TALLY_TRY(tally_irecv(c, r, TAG, o->inbox + (size_t)r * o->n, bytes_of(o),
                              &o->requests[r]));
    for (int r = 1; r < c->size; r++) {
        TALLY_TRY(tally_wait(c, &o->requests[r], NULL));
        TALLY_TRY(tally_isend(c, r, TAG, o->v, bytes_of(o), &o->requests[r]));
    }
    return TALLY_OK;
}

static tally_status push_pull(bench_operands *o)
{
    TALLY_TRY(o->comm->rank == 0 ? serve(o) : start_swap(o, 0, o->out));
    return wait_for_all(o);
}

static bool is_served(const bench_operands *o, size_t i, bool native)
{
    (void)native;
    if (o->comm->rank > 0) return equals(o->out[i], input(o, 0, i));
    for (int r = 1; r < o->comm->size; r++)
        if (!equals(o->inbox[(size_t)r * o->n + i], input(o, r, i))) return false;
    return true;
}

/* ---- neighbors: each rank swaps a vector with the previous and the next ---- */

static tally_status open_neighbors(bench_operands *o)
{
    return open_inbox(o, o->n);
}

static tally_status swap_with_neighbors(bench_operands *o)
{
    const int rank = o->comm->rank;

    if (rank > 0) TALLY_TRY(start_swap(o, rank - 1, o->inbox));
    if (rank + 1 < o->comm->size) TALLY_TRY(start_swap(o, rank + 1, o->out));
    return wait_for_all(o);
}

static bool is_from_neighbors(const bench_operands *o, size_t i, bool native)
{
    const int rank = o->comm->rank;

    (void)native;
    return (rank == 0 || equals(o->inbox[i], input(o, rank - 1, i))) &&
           (rank + 1 == o->comm->size || equals(o->out[i], input(o, rank + 1, i)));
}

/* ---- bus factors; the first three are those of nccl-tests, doc/PERFORMANCE.md ---- */

static double other_blocks(double ranks)
{
    return (ranks - 1) / ranks;
}

static double other_blocks_twice(double ranks)
{
    return 2 * other_blocks(ranks);
}

static double one_vector(double ranks)
{
    return fmin(ranks - 1, 1);
}

static double one_per_worker(double ranks)
{
    return ranks - 1;
}

static double one_per_neighbor(double ranks)
{
    return fmin(ranks - 1, 2);
}

const bench_operation bench_operations[BENCH_OPERATIONS] = {
    {"allreduce",      NATIVE_ALL_REDUCE,     other_blocks_twice, open_all_reduce,     all_reduce,
     is_sum                                                                                                             },
    {"allgather",      NATIVE_ALL_GATHER,     other_blocks,       open_all_gather,     transfer_shards,
     is_gathered                                                                                                        },
    {"reduce_scatter", NATIVE_REDUCE_SCATTER, other_blocks,       open_reduce_scatter,
     transfer_shards,                                                                                       is_scattered},
    {"broadcast",      NATIVE_BROADCAST,      one_vector,         NULL,                broadcast,           is_from_root},
    {"alltoall",       NATIVE_ALL_TO_ALL,     other_blocks,       open_all_to_all,     all_to_all,
     is_transposed                                                                                                      },
    {"push_pull",      NATIVE_NONE,           one_per_worker,     open_push_pull,      push_pull,           is_served   },
    {"neighbors",      NATIVE_NONE,           one_per_neighbor,   open_neighbors,      swap_with_neighbors,
     is_from_neighbors                                                                                                  },
};

tally_status bench_operands_open(bench_operands *o, const bench_operation *op,
                                 tally_comm *c, size_t bytes)
{
    const size_t ranks = (size_t)c->size, unit = ranks * sizeof *o->v;

    *o = (bench_operands){.comm = c, .block = (bytes + unit - 1) / unit};
    o->n = ranks * o->block;
    o->v = tally_arena_allocate(&o->memory, o->n, sizeof *o->v);
    o->out = tally_arena_allocate(&o->memory, o->n, sizeof *o->out);
    o->blocks = tally_arena_allocate(&o->memory, ranks, sizeof *o->blocks);
    o->block_bytes = tally_arena_allocate(&o->memory, ranks, sizeof *o->block_bytes);
    o->requests = tally_arena_allocate(&o->memory, 2 * ranks, sizeof *o->requests);
    TALLY_TRY(tally_agree(c, tally_arena_check(&o->memory, "%zu values", o->n)));
    return tally_agree(c, op->open ? op->open(o) : TALLY_OK);
}

void bench_operands_close(bench_operands *o)
{
    for (int k = 0; o->requests && k < 2 * o->comm->size; k++)
        if (o->requests[k].active) tally_abandon(o->comm, &o->requests[k]);
    tally_sum_close(&o->sum);
    shard_transfer_close(&o->transfer);
    tally_alltoall_close(&o->alltoall);
    tally_arena_free(&o->memory);
}

void bench_operands_renew(bench_operands *o)
{
    o->repeat++;
    for (size_t i = 0; i < o->n; i++)
        o->v[i] = (tally_real)input(o, o->comm->rank, i);
}
