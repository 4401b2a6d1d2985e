/* The schedules for real switches give the results of the others, and keep long vectors among neighbors. */

#include "tally/process_group.h"

#include "comm/collective/butterfly/butterfly.h"
#include "comm/collective/shards.h"
#include "comm/collective/sum.h"
#include "comm/comm.h"
#include "parallel/exchange/vote_route.h"
#include "support/expect.h"

#include <math.h>
#include <stdio.h>
#include <string.h>

enum { VALUES = 40000, BUCKETS = 3, MAX_RANKS = 12 };

/* On this link, a host keeps 16 KiB in flight. */
static void launch(const char *layout, tally_body body, void *context)
{
    char spec[128];

    snprintf(spec, sizeof spec, "sim:alpha=50e-6,beta=8e-7,%s", layout);
    expect_ok(tally_launch(spec, body, context));
}

static tally_real value_of(int rank, size_t i)
{
    return (tally_real)(1 << ((size_t)rank * 5 + i) % 11) /
           (tally_real)(3 + (size_t)rank + i % 1009);
}

static tally_real *vector_of(int rank)
{
    tally_real *v = tally_allocate(VALUES, sizeof *v);

    for (size_t i = 0; i < VALUES; i++)
        v[i] = value_of(rank, i);
    return v;
}

/* ---- the all-reduce ---- */

static tally_real *sum_directly(tally_comm *c)
{
    const tally_sum_choice direct = {TALLY_SUM_AUTO, true, BUTTERFLY_DIRECT};
    tally_real *v = vector_of(c->rank);
    tally_sum s;

    expect_ok(tally_sum_open_as(&s, c, TALLY_USER, 0, &direct, VALUES));
    expect_ok(tally_sum_run(&s, v, VALUES));
    tally_sum_close(&s);
    return v;
}

static tally_status compare_with_direct(tally_comm *c, void *context)
{
    TALLY_SCOPED tally_real *expected = sum_directly(c);
    tally_sum s;

    (void)context;
    cr_assert(butterfly_choose_for(c, BUTTERFLY_ANY, VALUES * sizeof *expected, 1)
                  .is_staggered);
    expect_ok(tally_sum_open(&s, c, TALLY_USER, 0, TALLY_SUM_AUTO, VALUES));
    for (size_t n = VALUES; n > 0; n /= 3) {
        TALLY_SCOPED tally_real *v = vector_of(c->rank);

        expect_ok(tally_sum_run(&s, v, n));
        cr_assert(memcmp(v, expected, n * sizeof *v) == 0, "%zu values on %d ranks", n,
                  c->size);
    }
    tally_sum_close(&s);
    return TALLY_OK;
}

Test(congestion, staggered_segments_keep_the_bits)
{
    static const char *const layouts[] = {"ranks=3",
                                          "ranks=6,seed=1",
                                          "ranks=7,rendezvous=true",
                                          "ranks=8",
                                          "ranks=8,node=2",
                                          "ranks=10,node=3,rendezvous=true",
                                          "ranks=10,node=4,seed=2"};

    for (size_t i = 0; i < sizeof layouts / sizeof *layouts; i++)
        launch(layouts[i], compare_with_direct, NULL);
}

static tally_status sum_in_group(tally_pg *group, tally_real *v, size_t n)
{
    const tally_pg_call call = {TALLY_PG_ALL_REDUCE,
                                sizeof *v == sizeof(float) ? TALLY_PG_FLOAT32
                                                           : TALLY_PG_FLOAT64,
                                .output_count = 1};
    const tally_pg_buffer buffer = {v, n * sizeof *v};
    tally_pg_work *work;
    bool done;

    TALLY_TRY(tally_pg_start(group, &call, &buffer, &buffer, &work));
    const tally_status status = tally_pg_wait(work, (double)INFINITY, &done);

    tally_pg_release(work);
    return status;
}

static void reject_stall(void *context, const char *message)
{
    (void)context;
    cr_fatal("%s", message);
}

static tally_status compare_group_with_direct(tally_comm *c, void *context)
{
    static const int ranks[] = {0, 1, 2, 3, 4, 5, 6};
    TALLY_SCOPED tally_real *expected = sum_directly(c);
    tally_pg_world *world;
    tally_pg *group;

    (void)context;
    cr_assert(butterfly_choose_for(c, BUTTERFLY_ANY, VALUES * sizeof *expected, 1)
                  .is_staggered);
    expect_ok(tally_pg_world_open(&world, c, 60, reject_stall, NULL));
    expect_ok(tally_pg_open(world, ranks, c->size, &group));
    for (size_t n = VALUES; n > 0; n /= 3) {
        TALLY_SCOPED tally_real *v = vector_of(c->rank);

        expect_ok(sum_in_group(group, v, n));
        cr_assert(memcmp(v, expected, n * sizeof *v) == 0, "%zu values on %d ranks", n,
                  c->size);
    }
    expect_fail(sum_in_group(group, expected, c->rank == 2 ? 10 : VALUES), MISMATCH,
                "differs between ranks");
    return tally_pg_world_close(world);
}

Test(congestion, a_process_group_keeps_the_bits_and_finds_unequal_lengths)
{
    launch("ranks=3", compare_group_with_direct, NULL);
    launch("ranks=6,rendezvous=true", compare_group_with_direct, NULL);
    launch("ranks=7,node=3,seed=1", compare_group_with_direct, NULL);
}

/* The copies of a vector that leave the first `ranks` ranks. */
typedef struct boundary {
    int ranks;
    double copies;
} boundary;

static void count_crossing(void *context, int to, tally_span about, uint64_t bytes)
{
    boundary *b = context;

    (void)bytes;
    if (to >= b->ranks) b->copies += (double)about.count / VALUES;
}

static tally_status count_all_reduce(tally_comm *c, void *context)
{
    if (c->rank < ((boundary *)context)->ranks)
        tally_sum_tell(c, TALLY_SUM_AUTO, VALUES, count_crossing, context);
    return TALLY_OK;
}

static tally_status count_all_gather(tally_comm *c, void *context)
{
    shard_transfer t;

    expect_ok(all_gather_open(&t, c, TALLY_TAG(TALLY_USER, 0), VALUES, 1));
    if (c->rank < ((boundary *)context)->ranks)
        all_gather_tell(&t, count_crossing, context);
    shard_transfer_close(&t);
    return TALLY_OK;
}

static void expect_copies(const char *layout, tally_body count, int ranks,
                          double copies)
{
    boundary b = {ranks};

    launch(layout, count, &b);
    cr_assert(epsilon_eq(dbl, b.copies, copies, 0.01), "%s", layout);
}

/* Of k racks, each must send 2 (k - 1) / k of a vector, and half of that in an all-gather. */
Test(congestion, an_uplink_carries_the_minimum)
{
    expect_copies("ranks=8", count_all_reduce, 4, 1);
    expect_copies("ranks=48", count_all_reduce, 16, 4.0 / 3);
    expect_copies("ranks=24,node=3", count_all_reduce, 12, 1);
    expect_copies("ranks=8", count_all_gather, 4, 0.5);
    expect_copies("ranks=48", count_all_gather, 16, 2.0 / 3);
}

Test(congestion, a_large_host_sends_as_much_as_a_small_one)
{
    expect_copies("ranks=13,node=4", count_all_reduce, 4, 1.5);
    expect_copies("ranks=10,node=4", count_all_reduce, 4, 4.0 / 3);
}

Test(congestion, short_vectors_and_distant_hosts_keep_few_hops)
{
    tally_network net = {.ranks = 8, .nodes = 8, .sites = 1, .known = true};

    expect_ok(
        tally_link_cost_parse("link", "10gbit,50us", &net.link[TALLY_BETWEEN_NODES]));
    cr_assert(eq(int, butterfly_choose(&net, BUTTERFLY_ANY, 256, 1).levels, 1));
    cr_assert(eq(int, butterfly_choose(&net, BUTTERFLY_ANY, 4 << 20, 1).levels, 3));
    expect_ok(
        tally_link_cost_parse("link", "100mbit,20ms", &net.link[TALLY_BETWEEN_NODES]));
    cr_assert(eq(int, butterfly_choose(&net, BUTTERFLY_ANY, 1 << 20, 1).levels, 1));
}

/* ---- from each to each ---- */

static tally_status add_inputs(void *comm, const void *const *inputs, size_t first,
                               size_t units, void *result)
{
    (void)first;
    for (size_t i = 0; i < units; i++) {
        tally_real sum = 0;

        for (int q = 0; q < tally_comm_size(comm); q++)
            sum += ((const tally_real *)inputs[q])[i];
        ((tally_real *)result)[i] = sum;
    }
    return TALLY_OK;
}

static tally_status count_sharded(tally_comm *c, void *context)
{
    tally_sharded s;

    expect_ok(tally_sharded_open(&s, c, TALLY_USER, 0, 1, 1, VALUES, add_inputs, c));
    tally_sharded_allow_forwarding(&s);
    if (c->rank < ((boundary *)context)->ranks)
        tally_sharded_tell_open(&s, count_crossing, context);
    tally_sharded_close(&s);
    return TALLY_OK;
}

Test(congestion, votes_are_counted_and_returned_among_neighbors)
{
    tally_network net = {.ranks = 64, .nodes = 64, .sites = 1, .known = true};
    const vote_sizes sizes = {1 << 20, 8, 8, 1};

    expect_copies("ranks=8", count_sharded, 4, 2 + 0.5);
    net.link[TALLY_BETWEEN_NODES] = tally_link_cost_of(25e-6, 8e-10, 0);
    cr_assert(vote_route_choose(&net, sizes).groups > 1);
    net.known = false; /* so no congestion is assumed */
    cr_assert(eq(int, vote_route_choose(&net, sizes).groups, 0));
}

/* A block of 24,000 bytes has three chunks.  Shorter ones end within a chunk, or with it. */
static size_t length_of(int rank)
{
    static const size_t lengths[] = {24000, 8000, 16001, 1, 16000, 23999, 0};

    return lengths[rank % 7];
}

static void start_all_gather(tally_alltoall *a, const tally_real *v)
{
    const void *at[MAX_RANKS];
    size_t bytes[MAX_RANKS], capacities[MAX_RANKS];

    for (int q = 0; q < MAX_RANKS; q++) {
        at[q] = v;
        bytes[q] = length_of(a->task.comm->rank);
        capacities[q] = length_of(q) ? a->most : 0;
    }
    expect_ok(tally_alltoall_start(a, &(tally_letters){at, bytes}, capacities));
}

static void check_all_gather(tally_alltoall *a)
{
    expect_ok(tally_alltoall_wait(a));
    for (int q = 0; q < a->task.comm->size; q++) {
        TALLY_SCOPED tally_real *expected = vector_of(q);

        cr_assert(eq(sz, a->bytes[q], length_of(q)));
        cr_assert(memcmp(a->letter[q], expected, a->bytes[q]) == 0);
    }
}

static tally_status start_in_any_order(tally_comm *c, void *context)
{
    TALLY_SCOPED tally_real *own = vector_of(c->rank);
    TALLY_SCOPED tally_real *summed = vector_of(c->rank);
    TALLY_SCOPED tally_real *scattered = vector_of(c->rank);
    TALLY_SCOPED tally_real *inbox = vector_of(0);
    shard_transfer scatter, gather;
    tally_sharded sum;
    tally_alltoall all;

    (void)context;
    expect_ok(tally_sharded_open(&sum, c, TALLY_USER, 0, sizeof *own, sizeof *own,
                                 VALUES * (c->size == 5 ? 1 + (size_t)c->rank : 1),
                                 add_inputs, c));
    expect_ok(tally_alltoall_open(&all, c, TALLY_USER, 1, length_of(0)));
    tally_alltoall_plan(&all, length_of(0), true);
    if (c->size != 5) tally_sharded_allow_forwarding(&sum);
    expect_ok(
        reduce_scatter_open(&scatter, c, TALLY_TAG(TALLY_USER, 4), VALUES, inbox));
    expect_ok(all_gather_open(&gather, c, TALLY_TAG(TALLY_USER, 5), VALUES, 1));
    gather.after = &scatter.task;
    for (int k = c->rank; k < c->rank + BUCKETS; k++) {
        if (k % BUCKETS == 0)
            expect_ok(tally_sharded_start(&sum, summed, summed, VALUES));
        if (k % BUCKETS == 1) start_all_gather(&all, own);
        if (k % BUCKETS == 2) expect_ok(shard_transfer_start(&scatter, scattered));
    }
    expect_ok(shard_transfer_start(&gather, scattered));
    expect_ok(tally_task_wait(&gather.task));
    expect_ok(tally_sharded_wait(&sum));
    check_all_gather(&all);
    memset(own, 0, VALUES * sizeof *own);
    for (size_t i = 0; i < (size_t)c->size * VALUES; i++)
        own[i % VALUES] += value_of((int)(i / VALUES), i % VALUES);
    cr_assert(memcmp((void *)summed, (void *)own, sum.units * sizeof *own) == 0);
    cr_assert(memcmp((void *)scattered, (void *)own, sum.units * sizeof *own) == 0);
    shard_transfer_close(&gather);
    shard_transfer_close(&scatter);
    tally_alltoall_close(&all);
    tally_sharded_close(&sum);
    return TALLY_OK;
}

Test(congestion, transfers_that_share_a_window_may_start_in_any_order)
{
    char layout[64];

    for (int ranks = 3; ranks <= MAX_RANKS; ranks++)
        for (int seed = 0; seed < 2; seed++) {
            snprintf(layout, sizeof layout, "ranks=%d,seed=%d,rendezvous=%s", ranks,
                     seed * ranks, (ranks / 2 + seed) % 2 ? "true" : "false");
            launch(layout, start_in_any_order, NULL);
        }
}

/* Each rank fills its window with a transfer that the others start only after the common one has ended. */
static tally_status wait_for_the_newest(tally_comm *c, void *context)
{
    TALLY_SCOPED_ARENA arena = {0};
    tally_sharded sums[MAX_RANKS + 1];
    tally_real *v[MAX_RANKS + 1];
    const int common = c->size;

    (void)context;
    for (int k = 0; k <= common; k++) {
        v[k] = tally_arena_allocate(&arena, VALUES, sizeof *v[k]);
        for (size_t i = 0; i < VALUES; i++)
            v[k][i] = (tally_real)k;
        expect_ok(tally_sharded_open(&sums[k], c, TALLY_USER, k, sizeof *v[k],
                                     sizeof *v[k], VALUES, add_inputs, c));
    }
    expect_ok(tally_sharded_start(&sums[c->rank], v[c->rank], v[c->rank], VALUES));
    expect_ok(tally_sharded_start(&sums[common], v[common], v[common], VALUES));
    expect_ok(tally_sharded_wait(&sums[common]));
    for (int k = 0; k < common; k++)
        if (k != c->rank) expect_ok(tally_sharded_start(&sums[k], v[k], v[k], VALUES));
    for (int k = 0; k <= common; k++) {
        expect_ok(tally_sharded_wait(&sums[k]));
        cr_assert(eq(int, (int)v[k][VALUES - 1], k * c->size));
        tally_sharded_close(&sums[k]);
    }
    return TALLY_OK;
}

Test(congestion, a_wait_ends_behind_a_transfer_that_only_this_rank_has_started)
{
    launch("ranks=4", wait_for_the_newest, NULL);
    launch("ranks=7,seed=1,rendezvous=true", wait_for_the_newest, NULL);
}

static tally_status move_after_open(tally_comm *c, void *context)
{
    TALLY_SCOPED tally_real *v = vector_of(c->rank);

    struct {
        tally_sharded sum;
        tally_alltoall all;
    } first, second;

    (void)context;
    expect_ok(tally_sharded_open(&first.sum, c, TALLY_USER, 0, sizeof *v, sizeof *v,
                                 VALUES, add_inputs, c));
    expect_ok(tally_alltoall_open(&first.all, c, TALLY_USER, 1, length_of(0)));
    second = first;
    memset(&first, 0, sizeof first);
    start_all_gather(&second.all, v);
    check_all_gather(&second.all);
    expect_ok(tally_sharded_start(&second.sum, v, v, VALUES));
    expect_ok(tally_sharded_wait(&second.sum));
    first = second;
    memset(&second, 0, sizeof second);
    tally_alltoall_close(&first.all);
    tally_sharded_close(&first.sum);
    return TALLY_OK;
}

Test(congestion, a_public_collective_may_move_while_it_is_idle)
{
    launch("ranks=3", move_after_open, NULL);
}

/* The simulator completes a send at once, so its traffic shows what has started. */
static tally_status count_first_messages(tally_comm *c, void *context)
{
    TALLY_SCOPED_ARENA arena = {0};
    shard_transfer t[BUCKETS];

    (void)context;
    for (int k = 0; k < BUCKETS; k++) {
        tally_real *v = tally_arena_allocate(&arena, VALUES, 2 * sizeof *v);

        expect_ok(reduce_scatter_open(&t[k], c, TALLY_TAG(TALLY_USER, k), VALUES,
                                      v + VALUES));
        expect_ok(shard_transfer_start(&t[k], v));
    }
    cr_assert(lt(u64, 12 << 10, c->traffic[TALLY_USER].bytes_sent));
    cr_assert(lt(u64, c->traffic[TALLY_USER].bytes_sent, 20 << 10));
    for (int k = 0; k < BUCKETS; k++) {
        expect_ok(tally_task_wait(&t[k].task));
        shard_transfer_close(&t[k]);
    }
    return TALLY_OK;
}

Test(congestion, all_buckets_together_have_one_window_in_flight)
{
    launch("ranks=8", count_first_messages, NULL);
}
