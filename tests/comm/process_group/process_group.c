#include "tally/process_group.h"

#include "support/expect.h"

#include <math.h>
#include <stdio.h>
#include <stdlib.h>

enum { MAX_RANKS = 5, LONG_COUNT = 5003 };

/* One rank of a simulated job. */
typedef struct fixture {
    tally_pg_world *world;
    tally_pg *all;
    int rank, size;
    char report[512];
} fixture;

typedef struct scenario {
    void (*body)(fixture *f);
} scenario;

static void keep_report(void *context, const char *message)
{
    fixture *f = context;

    snprintf(f->report, sizeof f->report, "%s", message);
}

static tally_status run_rank(tally_comm *c, void *context)
{
    static const int ranks[MAX_RANKS] = {0, 1, 2, 3, 4};
    fixture f = {.rank = c->rank, .size = c->size};

    TALLY_TRY(tally_pg_world_open(&f.world, c, 0.5, keep_report, &f));
    TALLY_TRY(tally_pg_world_start_thread(f.world));
    TALLY_TRY(tally_pg_open(f.world, ranks, c->size, &f.all));
    ((const scenario *)context)->body(&f);
    return tally_pg_world_close(f.world);
}

static tally_status run(const char *comm, void (*body)(fixture *f))
{
    return tally_launch(comm, run_rank, &(scenario){body});
}

static tally_status finish(tally_pg_work *work)
{
    bool done;
    tally_status status = tally_pg_wait(work, (double)INFINITY, &done);

    tally_pg_release(work);
    return status;
}

/* Starts a call that has at most one buffer. */
static tally_status start(tally_pg *g, tally_pg_call call, tally_pg_buffer buffer,
                          tally_pg_work **work)
{
    call.input_count = call.kind == TALLY_PG_SEND;
    call.output_count = call.kind != TALLY_PG_SEND && call.kind != TALLY_PG_BARRIER;
    return tally_pg_start(g, &call, &buffer, &buffer, work);
}

static tally_status call_on(tally_pg *g, tally_pg_call call, tally_pg_buffer buffer)
{
    tally_pg_work *work;

    TALLY_TRY(start(g, call, buffer, &work));
    return finish(work);
}

static tally_status barrier(tally_pg *g)
{
    return call_on(g, (tally_pg_call){TALLY_PG_BARRIER}, (tally_pg_buffer){0});
}

static void check_in_place(fixture *f, tally_pg_call call, int count)
{
    int32_t v[LONG_COUNT];
    bool changes = call.kind != TALLY_PG_REDUCE || f->rank == call.peer;

    for (int i = 0; i < count; i++)
        v[i] = i - f->rank;
    expect_ok(call_on(f->all, call, (tally_pg_buffer){v, (size_t)count * sizeof *v}));
    for (int i = 0; i < count; i++) {
        int sum = f->size * i - f->size * (f->size - 1) / 2;
        int expected = call.kind == TALLY_PG_BROADCAST ? i - call.peer : sum;

        if (v[i] != (changes ? expected : i - f->rank))
            cr_fatal("kind %d, value %d of %d is %d", (int)call.kind, i, count, v[i]);
    }
}

static void work_in_place(fixture *f)
{
    static const int counts[] = {0, 1, 17, 129, LONG_COUNT};

    for (size_t k = 0; k < sizeof counts / sizeof *counts; k++) {
        tally_pg_call call = {TALLY_PG_ALL_REDUCE, TALLY_PG_INT32};

        check_in_place(f, call, counts[k]);
        for (call.peer = 0; call.peer < f->size; call.peer++) {
            call.kind = TALLY_PG_REDUCE;
            check_in_place(f, call, counts[k]);
            call.kind = TALLY_PG_BROADCAST;
            check_in_place(f, call, counts[k]);
        }
    }
}

Test(process_group, reductions_and_broadcasts_are_exact_for_every_root_and_length)
{
    expect_ok(run("self", work_in_place));
    expect_ok(run("sim:ranks=2", work_in_place));
    expect_ok(run("sim:ranks=5,rendezvous=true", work_in_place));
}

static void receive_out_of_order(fixture *f)
{
    int32_t v[3][LONG_COUNT];
    tally_pg_work *works[3];

    for (int k = 0; k < 3; k++) {
        int tag = f->rank ? k : 2 - k;
        tally_pg_call call = {f->rank ? TALLY_PG_SEND : TALLY_PG_RECEIVE,
                              .peer = f->rank ? 0 : TALLY_ANY, .tag = 1000000 * tag};
        bool done;

        for (int i = 0; i < LONG_COUNT; i++)
            v[k][i] = f->rank ? tag + i : -1;
        expect_ok(start(f->all, call, (tally_pg_buffer){v[k], sizeof v[k]}, &works[k]));
        if (f->rank) continue;
        expect_ok(tally_pg_wait(works[k], (double)INFINITY, &done));
        cr_assert(eq(int, tally_pg_source(works[k]), 1));
        cr_assert(eq(int, v[k][LONG_COUNT - 1], tag + LONG_COUNT - 1));
    }
    for (int k = 0; k < 3; k++)
        expect_ok(finish(works[k]));
}

Test(process_group, receives_match_by_tag_in_any_order)
{
    expect_ok(run("sim:ranks=2,rendezvous=true", receive_out_of_order));
}

static void stall_in_a_subgroup(fixture *f)
{
    const tally_pg_call call = {TALLY_PG_ALL_REDUCE, TALLY_PG_FLOAT64, TALLY_PG_MAX};
    double v = f->rank;
    tally_pg *pair = NULL;
    tally_pg_work *work = NULL;
    char text[256];
    bool done;

    if (f->rank != 1) expect_ok(tally_pg_open(f->world, (int[]){2, 0}, 2, &pair));
    if (f->rank == 0) {
        expect_ok(start(pair, call, (tally_pg_buffer){&v, sizeof v}, &work));
        expect_ok(tally_pg_wait(work, 0.6, &done));
        cr_assert(not(done));
        tally_pg_describe(work, text, sizeof text);
        cr_assert_str_eq(text, "rank 0 is waiting for rank 2 in all_reduce (MAX) of 1 "
                               "float64 value in the group of ranks 2, 0");
        cr_assert_not_null(strstr(f->report, text));
    }
    expect_ok(barrier(f->all));
    if (f->rank == 2)
        expect_ok(start(pair, call, (tally_pg_buffer){&v, sizeof v}, &work));
    if (work) expect_ok(finish(work));
    cr_assert(eq(int, (int)v, f->rank == 1 ? 1 : 2));
}

Test(process_group, a_stall_in_a_subgroup_names_the_rank_and_blocks_no_other_group)
{
    expect_ok(run("sim:ranks=3", stall_in_a_subgroup));
}

static void leave_early(fixture *f)
{
    if (f->rank != 1) {
        expect_fail(barrier(f->all), NETWORK, "rank 1 has exited");
        return;
    }
    tally_pg_world_leave(f->world, 1);
    expect_fail(barrier(f->all), OPTION, "has left");
}

static void receive_from_nobody(fixture *f)
{
    const tally_pg_call call = {TALLY_PG_RECEIVE, .peer = TALLY_ANY};

    if (f->rank == 0)
        expect_fail(call_on(f->all, call, (tally_pg_buffer){0}), NETWORK,
                    "all other ranks have exited");
}

Test(process_group, a_rank_that_has_left_fails_the_calls_that_need_it)
{
    expect_ok(run("sim:ranks=3", leave_early));
    expect_ok(run("sim:ranks=3", receive_from_nobody));
}

static void differ_in_length(fixture *f)
{
    static float v[3][LONG_COUNT]; /* in use until the world is closed */
    const tally_pg_call call = {TALLY_PG_ALL_REDUCE, TALLY_PG_FLOAT32};
    size_t count = f->rank == 2 ? 10 : LONG_COUNT;

    expect_fail(
        call_on(f->all, call, (tally_pg_buffer){v[f->rank], count * sizeof(float)}),
        MISMATCH, "all_reduce (SUM) of 10 float32 values");
    expect_fail(barrier(f->all), MISMATCH, "collective 1 of a group differs");
}

static void send_too_much(fixture *f)
{
    static char v[2][8];
    const tally_pg_call call = {f->rank ? TALLY_PG_SEND : TALLY_PG_RECEIVE,
                                .peer = !f->rank};

    if (f->rank)
        expect_ok(call_on(f->all, call, (tally_pg_buffer){v[1], 8}));
    else
        expect_fail(call_on(f->all, call, (tally_pg_buffer){v[0], 4}), MISMATCH,
                    "rank 1 sent 8 bytes, but rank 0 expects 4");
}

static void broadcast_from_both(fixture *f)
{
    int v = 0;
    const tally_pg_call call = {TALLY_PG_BROADCAST, .peer = f->rank};

    expect_ok(call_on(f->all, call, (tally_pg_buffer){&v, sizeof v}));
}

Test(process_group, calls_that_differ_between_ranks_fail)
{
    expect_ok(run("sim:ranks=3,rendezvous=true", differ_in_length));
    expect_ok(run("sim:ranks=2", send_too_much));
    expect_fail(run("sim:ranks=2", broadcast_from_both), MISMATCH,
                "without taking part");
}

static void give_up(fixture *f)
{
    if (f->rank == 0) tally_pg_world_fail(f->world, "rank 0 timed out");
    expect_fail(barrier(f->all), NETWORK, "rank 0 timed out");
}

Test(process_group, a_failure_reaches_all_ranks)
{
    expect_ok(run("sim:ranks=3", give_up));
}

static void pass_bad_arguments(fixture *f)
{
    float v = 0;
    const tally_pg_buffer b = {&v, sizeof v};
    const tally_pg_call bitwise = {TALLY_PG_ALL_REDUCE, TALLY_PG_FLOAT32, TALLY_PG_BOR};
    const tally_pg_call doubles = {TALLY_PG_ALL_REDUCE, TALLY_PG_FLOAT64};
    const tally_pg_call far_root = {TALLY_PG_BROADCAST, .peer = 1};
    tally_pg *g;

    expect_fail(call_on(f->all, bitwise, b), OPTION, "BOR is not defined for float32");
    expect_fail(call_on(f->all, doubles, b), OPTION, "not a whole number");
    expect_fail(call_on(f->all, far_root, b), OPTION, "no rank 1");
    expect_fail(call_on(f->all, (tally_pg_call){TALLY_PG_GATHER}, b), OPTION,
                "expected 1 input");
    expect_fail(call_on(f->all, (tally_pg_call){TALLY_PG_KINDS}, b), OPTION, "unknown");
    expect_fail(tally_pg_open(f->world, (int[]){0, 0}, 2, &g), OPTION, "twice");
    expect_fail(tally_pg_open(f->world, (int[]){1}, 1, &g), OPTION, "the job has 1");
    expect_fail(tally_pg_open(f->world, NULL, 0, &g), OPTION, "not a member");
    expect_ok(barrier(f->all));
}

Test(process_group, invalid_arguments_do_not_fail_the_world)
{
    expect_ok(run("self", pass_bad_arguments));
}
