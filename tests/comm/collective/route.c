/* The values of the collectives, and the bytes that leave each host, for several placements. */

#include "tally/collective.h"
#include "tally/process_group.h"

#include "base/allocation.h"
#include "base/scalar.h"
#include "base/status.h"
#include "comm/process_group/reduction.h"
#include "comm/process_group/world.h"
#include "kernels/bits/half.h"
#include "support/expect.h"

#include <math.h>

enum { MAX_RANKS = 10, PERIOD = 61, LONG_BYTES = 48000, HEADER_BYTES = 1200 };

typedef struct job {
    const char *comm;
    int width;           /* ranks of each host but the last */
    bool is_round_robin; /* of the ranks' numbers */
    bool is_subgroup;    /* without rank 1, and in reverse */
    bool is_direct;      /* the latency makes one hop between hosts faster */
} job;

/* One rank of a job. */
typedef struct fixture {
    const job *job;
    tally_comm *members; /* in the order of the group */
    tally_pg *group;     /* NULL: the blocking collectives are called */
    const tally_comm *sender;
    int hosts, host_size;
} fixture;

/* ---- values ---- */

static void put(tally_pg_dtype dtype, void *v, size_t i, double x)
{
    const int64_t integer = (int64_t)x;
    const size_t size = tally_pg_dtype_size(dtype);

    if (dtype == TALLY_PG_FLOAT32)
        ((float *)v)[i] = (float)x;
    else if (dtype == TALLY_PG_FLOAT64)
        ((double *)v)[i] = x;
    else if (dtype == TALLY_PG_FLOAT16)
        ((uint16_t *)v)[i] = tally_fp16_from_float((float)x);
    else if (dtype == TALLY_PG_BFLOAT16)
        ((uint16_t *)v)[i] = tally_bf16_from_float((float)x);
    else if (dtype == TALLY_PG_BOOL)
        ((uint8_t *)v)[i] = integer != 0;
    else
        memcpy((char *)v + i * size, &integer, size); /* little-endian */
}

/* No sum or product of these rounds.  The sum for an average overflows in float16 and int8. */
static void fill(const tally_pg_call *call, void *v, size_t bytes, int rank)
{
    const bool is_average = call->reduction == TALLY_PG_AVG;
    const double scale = is_average && call->dtype == TALLY_PG_FLOAT16 ? 16384
                         : is_average && call->dtype == TALLY_PG_INT8  ? 32
                                                                       : 1;
    const size_t unit = tally_pg_dtype_size(call->dtype), period = PERIOD * unit;

    for (size_t i = 0; i < PERIOD && i * unit < bytes; i++) {
        const size_t x = (i * (size_t)(rank + 3) + i / 5) % 7;

        put(call->dtype, v, i,
            scale * (double)(call->reduction == TALLY_PG_PRODUCT ? 1 + x / 6 : x % 4));
    }
    for (size_t at = period; at < bytes; at *= 2)
        memcpy((char *)v + at, v, at < bytes - at ? at : bytes - at);
}

/* ---- calls ---- */

static tally_status call_blocking(tally_comm *c, tally_pg_call call, char *v,
                                  size_t bytes)
{
    const size_t each = bytes / tally_max((size_t)c->size, 1);
    const tally_kind kind = call.dtype == TALLY_PG_FLOAT32   ? TALLY_FLOAT32
                            : call.dtype == TALLY_PG_FLOAT64 ? TALLY_FLOAT64
                            : call.dtype == TALLY_PG_INT32   ? TALLY_INT32
                                                             : TALLY_INT64;
    const tally_operator how = call.reduction == TALLY_PG_SUM   ? TALLY_ADD
                               : call.reduction == TALLY_PG_MIN ? TALLY_LEAST
                               : call.reduction == TALLY_PG_MAX ? TALLY_LARGEST
                                                                : TALLY_MULTIPLY;

    if (call.kind == TALLY_PG_BROADCAST) return tally_broadcast(c, call.peer, v, bytes);
    if (call.kind == TALLY_PG_ALL_GATHER)
        return tally_gather_all(c, v + (size_t)c->rank * each, each, v);
    return tally_all_reduce(c, v, bytes / tally_pg_dtype_size(call.dtype), kind, how);
}

/* An all-gather and a reduce-scatter work in place, on equal blocks of v. */
static tally_status call_group(tally_pg *g, tally_pg_call call, char *v, size_t bytes)
{
    const bool gathers = call.kind == TALLY_PG_ALL_GATHER,
               scatters = call.kind == TALLY_PG_REDUCE_SCATTER;
    const size_t each = bytes / (size_t)g->size;
    tally_pg_buffer blocks[MAX_RANKS], whole = {v, bytes};
    tally_pg_work *work;
    bool done;

    for (int r = 0; r < g->size; r++)
        blocks[r] = (tally_pg_buffer){v + (size_t)r * each, each};
    call.input_count = scatters ? g->size : gathers;
    call.output_count = gathers ? g->size : 1;
    TALLY_TRY(tally_pg_start(g, &call, scatters ? blocks : &blocks[g->rank],
                             gathers    ? blocks
                             : scatters ? &blocks[g->rank]
                                        : &whole,
                             &work));
    const tally_status status = tally_pg_wait(work, (double)INFINITY, &done);

    tally_pg_release(work);
    return status;
}

/* ---- expectations ---- */

/* What one level gives.  inputs: the vectors of all ranks, one after another. */
static void expect_values(const tally_comm *c, tally_pg_call call, const char *inputs,
                          const char *v, size_t bytes)
{
    const size_t each = bytes / tally_max((size_t)c->size, 1);
    TALLY_SCOPED char *expected = tally_allocate(bytes, 1);
    const void *parts[MAX_RANKS];

    for (int r = 0; r < c->size; r++)
        parts[r] = inputs + (size_t)r * bytes;
    tally_pg_reduce(&call, parts, c->size, c->size, bytes, expected);
    for (int r = 0; r < c->size; r++) {
        const size_t at = (size_t)r * each;

        if (call.kind == TALLY_PG_ALL_GATHER)
            memcpy(expected + at, inputs + (size_t)r * bytes + at, each);
        if (call.kind == TALLY_PG_REDUCE_SCATTER && r != c->rank)
            memcpy(expected + at, inputs + (size_t)c->rank * bytes + at, each);
    }
    if (call.kind == TALLY_PG_BROADCAST)
        memcpy(expected, inputs + (size_t)call.peer * bytes, bytes);
    if (call.kind == TALLY_PG_REDUCE && c->rank != call.peer)
        memcpy(expected, inputs + (size_t)c->rank * bytes, bytes);
    cr_assert(memcmp(v, expected, bytes) == 0,
              "rank %d: kind %d, reduction %d of %zu bytes of %s", c->rank,
              (int)call.kind, (int)call.reduction, bytes,
              tally_pg_dtype_name(call.dtype));
}

/* The copies of the vector that a single rank with all data of this host would send. */
static double copies_needed(const fixture *f, tally_pg_kind kind)
{
    const double k = f->hosts, share = (double)f->host_size / f->members->size;

    if (kind == TALLY_PG_ALL_REDUCE) return f->job->is_direct ? k - 1 : 2 * (k - 1) / k;
    if (kind == TALLY_PG_REDUCE_SCATTER) return 1 - share;
    if (kind == TALLY_PG_ALL_GATHER) return (k - 1) * share;
    return kind == TALLY_PG_REDUCE ? 1 : f->job->is_direct ? k - 1 : ceil(log2(k));
}

static uint64_t sent_away(const tally_comm *c)
{
    uint64_t bytes = 0;

    for (int channel = 0; channel < TALLY_CHANNELS; channel++)
        bytes += c->traffic[channel].sent_away;
    return bytes;
}

static void expect_bytes(const fixture *f, tally_pg_call call, size_t bytes,
                         uint64_t sent)
{
    const tally_comm *c = f->members;
    uint64_t all[MAX_RANKS], total = 0;

    expect_ok(tally_gather_all(f->members, &sent, sizeof sent, all));
    for (int r = 0; r < c->size; r++)
        if (tally_comm_link(c, r) == TALLY_NEAR) total += all[r];
    cr_assert(total <= copies_needed(f, call.kind) * bytes + HEADER_BYTES,
              "%s: kind %d, reduction %d of %zu bytes of %s sent %llu", f->job->comm,
              (int)call.kind, (int)call.reduction, bytes,
              tally_pg_dtype_name(call.dtype), (unsigned long long)total);
    if (call.kind == TALLY_PG_ALL_REDUCE) cr_assert(total >= bytes * 9 / 10);
}

static void check(const fixture *f, tally_pg_call call, size_t bytes, bool counts)
{
    tally_comm *c = f->members;
    TALLY_SCOPED char *inputs = tally_allocate((size_t)c->size + 1, bytes);
    char *v = inputs + (size_t)c->size * bytes;
    const uint64_t start = sent_away(f->sender);

    /* A blocking call first sends the signatures, which are all that a barrier sends. */
    if (!f->group) expect_ok(tally_barrier(c));
    const uint64_t before = sent_away(f->sender), signatures = before - start;

    for (int r = 0; r < c->size; r++)
        fill(&call, inputs + (size_t)r * bytes, bytes, r);
    fill(&call, v, bytes, c->rank);
    expect_ok(f->group ? call_group(f->group, call, v, bytes)
                       : call_blocking(c, call, v, bytes));
    expect_values(c, call, inputs, v, bytes);
    if (counts)
        expect_bytes(f, call, bytes, sent_away(f->sender) - before - signatures);
}

/* ---- the cases ---- */

static void check_blocking(const fixture *f)
{
    static const tally_pg_call calls[] = {
        {TALLY_PG_ALL_REDUCE, TALLY_PG_FLOAT64, TALLY_PG_PRODUCT},
        {TALLY_PG_ALL_REDUCE, TALLY_PG_FLOAT32, TALLY_PG_MAX    },
        {TALLY_PG_ALL_REDUCE, TALLY_PG_INT32,   TALLY_PG_MIN    },
        {TALLY_PG_ALL_REDUCE, TALLY_PG_INT64,   TALLY_PG_SUM    },
    };
    const tally_pg_call sum = {TALLY_PG_ALL_REDUCE, TALLY_PG_FLOAT64};
    const int n = f->members->size;

    for (size_t i = 0; i < sizeof calls / sizeof *calls; i++) {
        check(f, calls[i], LONG_BYTES + 8, true);
        check(f, calls[i], 24, false);
    }
    check(f, sum, LONG_BYTES, !tally_pg_sums_reals(&sum));
    for (int root = 0; root < n; root++)
        check(f, (tally_pg_call){TALLY_PG_BROADCAST, TALLY_PG_INT8, .peer = root}, 9001,
              true);
    check(f, (tally_pg_call){TALLY_PG_ALL_GATHER, TALLY_PG_INT8}, 5001 * (size_t)n,
          true);
}

static void check_group(const fixture *f)
{
    static const tally_pg_call calls[] = {
        {.dtype = TALLY_PG_BFLOAT16, TALLY_PG_SUM    },
        {.dtype = TALLY_PG_BFLOAT16, TALLY_PG_AVG    },
        {.dtype = TALLY_PG_FLOAT16,  TALLY_PG_SUM    },
        {.dtype = TALLY_PG_FLOAT16,  TALLY_PG_AVG    },
        {.dtype = TALLY_PG_FLOAT32,  TALLY_PG_AVG    },
        {.dtype = TALLY_PG_FLOAT32,  TALLY_PG_SUM    },
        {.dtype = TALLY_PG_FLOAT64,  TALLY_PG_MAX    },
        {.dtype = TALLY_PG_INT64,    TALLY_PG_AVG    },
        {.dtype = TALLY_PG_INT32,    TALLY_PG_BXOR   },
        {.dtype = TALLY_PG_INT16,    TALLY_PG_PRODUCT},
        {.dtype = TALLY_PG_BOOL,     TALLY_PG_SUM    },
        {.dtype = TALLY_PG_INT8,     TALLY_PG_AVG    },
    };
    const int n = f->members->size;

    for (size_t i = 0; i < sizeof calls / sizeof *calls; i++) {
        tally_pg_call call = calls[i];
        const size_t unit = tally_pg_dtype_size(call.dtype), bytes = 4001 * unit;
        const bool keeps_one_level = call.dtype == TALLY_PG_INT8;
        const bool is_butterfly = tally_pg_sums_reals(&call) && !f->job->is_subgroup;

        call.kind = TALLY_PG_ALL_REDUCE;
        check(f, call, 2 * bytes + 16008, !keeps_one_level && !is_butterfly);
        check(f, call, 3 * unit, false);
        call.kind = TALLY_PG_REDUCE_SCATTER;
        check(f, call, 1003 * unit * (size_t)n + 800 * (size_t)n, !keeps_one_level);
        call.kind = TALLY_PG_REDUCE;
        call.peer = (int)i % n;
        check(f, call, bytes + 4000, !keeps_one_level);
        call = (tally_pg_call){TALLY_PG_BROADCAST, call.dtype, .peer = call.peer};
        check(f, call, bytes + 4000, true);
    }
    check(f, (tally_pg_call){TALLY_PG_ALL_GATHER, TALLY_PG_INT8}, 5001 * (size_t)n,
          true);
    check(f, (tally_pg_call){TALLY_PG_ALL_GATHER, TALLY_PG_INT8}, (size_t)n, false);
}

static tally_status run_rank(tally_comm *by_host, void *context)
{
    const job *j = context;
    fixture f = {j};
    tally_pg_world *world;
    tally_comm *c;
    int ranks[MAX_RANKS], size = 0;

    TALLY_TRY(tally_comm_split(by_host, 0,
                               j->is_round_robin ? by_host->rank % j->width : 0, &c));
    TALLY_TRY(tally_pg_world_open(&world, c, 0, NULL, NULL));
    const bool is_left_out = j->is_subgroup && c->rank == 1;

    TALLY_TRY(
        tally_comm_split(c, is_left_out, j->is_subgroup ? -c->rank : 0, &f.members));
    for (int r = 0; r < c->size; r++)
        if (!j->is_subgroup || r != c->size - 2)
            ranks[size++] = j->is_subgroup ? c->size - 1 - r : r;
    if (!is_left_out) {
        f.hosts = f.members->nodes;
        f.host_size = f.members->node_size;
        f.sender = f.members;
        check_blocking(&f);
        TALLY_TRY(tally_pg_open(world, ranks, size, &f.group));
        f.sender = world->comm;
        check_group(&f);
    }
    TALLY_TRY(tally_pg_world_close(world));
    tally_comm_close(f.members);
    tally_comm_close(c);
    return TALLY_OK;
}

static void run(job j)
{
    expect_ok(tally_launch(j.comm, run_rank, &j));
}

Test(route, one_rank_per_host)
{
    run((job){"sim:ranks=3,rendezvous=true", 1});
}

Test(route, two_hosts_of_three_ranks)
{
    run((job){"sim:ranks=6,node=3,seed=5", 3});
}

Test(route, unequal_hosts_in_round_robin)
{
    run((job){"sim:ranks=10,node=4,rendezvous=true", 4, .is_round_robin = true});
}

Test(route, a_subgroup_with_a_host_of_one_rank)
{
    run((job){"sim:ranks=7,node=3,seed=2", 3, .is_round_robin = true,
              .is_subgroup = true});
}

Test(route, one_hop_between_distant_hosts)
{
    run((job){"sim:ranks=8,node=3,alpha=20e-3", 3, .is_round_robin = true,
              .is_direct = true});
}
