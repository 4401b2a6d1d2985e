/* The general all-reduce: each type has its own arithmetic, and others are refused. */

#include "comm/collective/reduce.h"

#include "tally/collective.h"

#include "base/allocation.h"
#include "base/status.h"
#include "comm/checked_calls.h"
#include "support/expect.h"

#include <math.h>

typedef struct results {
    int32_t sum, least;
    float product, largest;
} results;

static tally_status reduce_each(tally_comm *c, void *context)
{
    results r = {INT32_MAX, 1 - c->rank, 1.5F, c->rank == 1 ? NAN : 1};

    TALLY_TRY(tally_all_reduce(c, &r.sum, 1, TALLY_INT32, TALLY_ADD));
    TALLY_TRY(tally_all_reduce(c, &r.least, 1, TALLY_INT32, TALLY_LEAST));
    TALLY_TRY(tally_all_reduce(c, &r.product, 1, TALLY_FLOAT32, TALLY_MULTIPLY));
    TALLY_TRY(tally_all_reduce(c, &r.largest, 1, TALLY_FLOAT32, TALLY_LARGEST));
    ((results *)context)[c->rank] = r;
    return TALLY_OK;
}

Test(reduce, integers_wrap_and_nan_stays)
{
    results all[3];

    expect_ok(tally_launch("sim:ranks=3", reduce_each, all));
    for (int rank = 0; rank < 3; rank++) {
        cr_assert(all[rank].sum == INT32_MAX - 2);
        cr_assert(all[rank].least == -1);
        cr_assert(eq(flt, all[rank].product, 3.375F));
        cr_assert(isnan(all[rank].largest));
    }
}

static tally_status reduce_twice(tally_comm *c, size_t n, tally_operator how)
{
    TALLY_SCOPED float *v = tally_allocate(2 * n, sizeof *v);

    if (!v) return TALLY_FAIL(MEMORY, "no memory for the vectors");
    for (size_t i = 0; i < n; i++)
        v[i] = v[n + i] = 1 / (float)(i % 101 + 7 * (size_t)c->rank + 1);
    TALLY_TRY(tally_all_reduce(c, v, n, TALLY_FLOAT32, how));
    TALLY_TRY(tally_all_reduce_once(c, v + n, n, TALLY_FLOAT32, how));
    for (size_t i = 0; i < n; i++)
        if (v[i] != v[n + i])
            return TALLY_FAIL(MISMATCH, "value %zu of %zu differs", i, n);
    const uint64_t messages = c->traffic[TALLY_CONTROL].messages_sent;

    TALLY_TRY(tally_all_reduce(c, v, n, TALLY_FLOAT32, how));
    if (c->traffic[TALLY_CONTROL].messages_sent == messages) return TALLY_OK;
    return TALLY_FAIL(MISMATCH, "the ranks agreed on a second plan for %zu values", n);
}

static tally_status reduce_lengths(tally_comm *c, void *context)
{
    static const size_t lengths[] = {3, 70001, 1, 16384, 16383, 900, 100000, 4};

    (void)context;
    for (size_t i = 0; i < sizeof lengths / sizeof *lengths; i++) {
        TALLY_TRY(reduce_twice(c, lengths[i], TALLY_ADD));
        TALLY_TRY(reduce_twice(c, lengths[i], TALLY_MULTIPLY));
    }
    return TALLY_OK;
}

Test(reduce, kept_plans_give_the_same_bits_without_setup)
{
    expect_ok(tally_launch("sim:ranks=5,node=2", reduce_lengths, NULL));
}

static tally_status reduce_long_vector(tally_comm *c, void *context)
{
    (void)context;
    return reduce_twice(c, (1 << 23) + 3, TALLY_ADD);
}

Test(reduce, a_vector_may_exceed_the_largest_plan)
{
    expect_ok(tally_launch("sim:ranks=2", reduce_long_vector, NULL));
}

static tally_status reduce_unknown_type(tally_comm *c, void *context)
{
    return tally_all_reduce(c, context, 1, (tally_kind)(TALLY_INT64 + 1), TALLY_ADD);
}

Test(reduce, an_unknown_type_is_refused)
{
    int64_t value = 0;

    expect_fail(tally_launch("sim:ranks=2", reduce_unknown_type, &value), OPTION,
                "is unknown");
}

static tally_status call_differently(tally_comm *c, void *context)
{
    (void)context;
    return check_different_calls(c, c->size > 5 ? 7 : 1);
}

Test(reduce, different_calls_fail_on_all_ranks_and_name_both_sides)
{
    expect_ok(tally_launch("sim:ranks=2", call_differently, NULL));
    expect_ok(
        tally_launch("sim:ranks=5,node=2,rendezvous=true", call_differently, NULL));
    expect_ok(tally_launch("sim:ranks=34,node=8", call_differently, NULL));
    expect_ok(tally_launch("sim:ranks=34,node=1", call_differently, NULL));
}

/* 256 + 1 rounds to 256 in bfloat16. */
static tally_status add_bfloat16(tally_comm *c, void *context)
{
    const tally_pg_call sum = {TALLY_PG_ALL_REDUCE, TALLY_PG_BFLOAT16,
                               .output_count = 1};
    uint16_t value = c->rank ? 0x3f80 : 0x4380;

    (void)context;
    TALLY_TRY(tally_pg_run(c, &sum, &value, sizeof value, NULL));
    cr_assert(eq(u16, value, 0x4381));
    return TALLY_OK;
}

Test(reduce, short_floats_are_rounded_once)
{
    expect_ok(tally_launch("sim:ranks=3", add_bfloat16, NULL));
}

static tally_status count_messages(tally_comm *c, void *context)
{
    float value = 1, parts[16] = {0};

    (void)context;
    TALLY_TRY(tally_all_reduce(c, &value, 1, TALLY_FLOAT32, TALLY_ADD));
    TALLY_TRY(tally_broadcast(c, 0, &value, sizeof value));
    TALLY_TRY(tally_barrier(c));
    TALLY_TRY(tally_gather_all(c, parts, sizeof parts / 2, parts));
    cr_assert(eq(u64, c->traffic[TALLY_USER].messages_sent, 4));
    cr_assert(eq(u64, c->traffic[TALLY_CONTROL].messages_sent, 0));
    return TALLY_OK;
}

Test(reduce, a_short_call_and_its_signature_are_one_message)
{
    expect_ok(tally_launch("sim:ranks=2", count_messages, NULL));
}

static tally_status keep_nothing(void *context, const void *const *inputs, size_t first,
                                 size_t units, void *result)
{
    (void)context, (void)inputs, (void)first, (void)units, (void)result;
    return TALLY_OK;
}

/* The transport fails rank 1, whose buffers are too short; rank 0 must notice by itself. */
static tally_status start_different_lengths(tally_comm *c, void *kind)
{
    const size_t n = c->rank == 0 ? 12 : 8;
    const int which = *(int *)kind;
    tally_real v[12] = {0};
    tally_status status;

    if (which == 0) {
        tally_gather g;

        TALLY_TRY(tally_gather_open(&g, c, TALLY_USER, 0, n));
        status = tally_gather_start(&g, v);
        if (!status) status = tally_gather_wait(&g);
        tally_gather_close(&g);
    } else if (which == 1) {
        tally_sharded s;

        TALLY_TRY(
            tally_sharded_open(&s, c, TALLY_USER, 0, 1, 1, n, keep_nothing, NULL));
        status = tally_sharded_start(&s, v, v, n);
        if (!status) status = tally_sharded_wait(&s);
        tally_sharded_close(&s);
    } else {
        tally_sum s;

        status = tally_sum_open(&s, c, TALLY_USER, 0,
                                which == 2 ? TALLY_SUM_TREE : TALLY_SUM_AUTO,
                                which == 4 ? n : 12);
        if (!status) status = tally_sum_start(&s, v, n);
        if (!status) status = tally_sum_wait(&s);
        tally_sum_close(&s);
    }
    cr_assert(status != TALLY_OK, "kind %d on rank %d", which, c->rank);
    return status;
}

Test(reduce, split_phase_collectives_refuse_different_lengths)
{
    for (int kind = 0; kind < 5; kind++)
        expect_fail(tally_launch("sim:ranks=2,node=1", start_different_lengths, &kind),
                    MISMATCH, "same");
}
