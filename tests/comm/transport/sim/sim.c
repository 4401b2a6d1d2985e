/* The virtual clock against times worked out by hand. */

#include "comm/transport/sim/sim.h"

#include "tally/collective.h"

#include "base/stop.h"
#include "base/system/clock.h"
#include "comm/comm.h"
#include "kernels/machine/simulated_team.h"
#include "kernels/machine/team.h"
#include "support/expect.h"

#include <math.h>
#include <string.h>

enum { TAG = 5 };

static tally_status send(tally_comm *c, int to, size_t bytes)
{
    static const char nothing[64];
    tally_request r = {0};

    TALLY_TRY(tally_isend(c, to, TAG, nothing, bytes, &r));
    TALLY_TRY(tally_wait(c, &r, NULL));
    return TALLY_OK;
}

static tally_status receive(tally_comm *c, int from, int *peer)
{
    char space[64];
    tally_request r = {0};
    tally_note note;

    TALLY_TRY(tally_irecv(c, from, TAG, space, sizeof space, &r));
    TALLY_TRY(tally_wait(c, &r, &note));
    if (peer) *peer = note.peer;
    return TALLY_OK;
}

/* ---- links ---- */

static tally_status one_after_the_other(tally_comm *c, void *context)
{
    double *times = context;

    if (c->rank == 0) {
        TALLY_TRY(send(c, 1, 4));
        TALLY_TRY(send(c, 1, 2));
        times[0] = tally_now(c);
        return TALLY_OK;
    }
    TALLY_TRY(receive(c, 0, NULL));
    times[1] = tally_now(c);
    TALLY_TRY(receive(c, 0, NULL));
    times[2] = tally_now(c);
    return TALLY_OK;
}

/* alpha 1, beta 1/2.  The first leaves at 0..2 and arrives at 0 + 1 + 2 = 3.  The
 * second leaves at 2..3; it would come in from 3 on, when the way in is free: 3 + 1
 * = 4.  Sends are buffered, so the sender's clock stays at 0. */
Test(sim, a_message_occupies_both_links)
{
    double times[3];

    expect_ok(
        tally_launch("sim:ranks=2,alpha=1,beta=0.5,gap=0", one_after_the_other, times));
    cr_assert(eq(dbl, times[0], 0.0));
    cr_assert(eq(dbl, times[1], 3.0));
    cr_assert(eq(dbl, times[2], 4.0));
}

/* The first arrives as before, and the second 1/4 later. */
Test(sim, each_message_occupies_the_links_for_the_gap)
{
    double times[3];

    expect_ok(tally_launch("sim:ranks=2,alpha=1,beta=0.5,gap=0.25", one_after_the_other,
                           times));
    cr_assert(eq(dbl, times[1], 3.0));
    cr_assert(eq(dbl, times[2], 4.25));
    expect_fail(tally_launch("sim:alpha=1,gap=2", one_after_the_other, times), OPTION,
                "exceeds alpha=1");
}

static tally_status to_the_other_site(tally_comm *c, void *context)
{
    TALLY_TRY(c->rank < 2 ? send(c, c->rank + 2, 4) : receive(c, c->rank - 2, NULL));
    ((double *)context)[c->rank] = tally_now(c);
    return TALLY_OK;
}

Test(sim, the_nodes_of_a_site_share_its_link)
{
    double times[4];

    expect_ok(
        tally_launch("sim:ranks=4,site=2,beta=0.5,gap=0,alpha_site=10,beta_site=2",
                     to_the_other_site, times));
    cr_assert(eq(dbl, times[2], 18.0));
    cr_assert(eq(dbl, times[3], 26.0));
}

typedef struct hearing {
    int peer[12];
    double time[12];
} hearing;

/* Rank 0 hears all others, who start after `rank`-dependent work. */
static tally_status hear_all(tally_comm *c, void *context)
{
    hearing *h = context;

    if (c->rank > 0) {
        tally_spend(c, 0.5 * (c->rank * 5 % 7));
        return send(c, 0, 4);
    }
    for (int k = 0; k < c->size - 1; k++) {
        TALLY_TRY(receive(c, TALLY_ANY, &h->peer[k]));
        h->time[k] = tally_now(c);
    }
    return TALLY_OK;
}

/* Ranks 1, 2, 3 work for 2.5, 1.5 and 0.5: rank 3's message comes first, at 0.5 + 1 +
 * 2; then the way in of rank 0 is the bottleneck: 2 more for each. */
Test(sim, any_source_hears_in_order_of_arrival_and_hot_spots_queue)
{
    hearing h;

    expect_ok(tally_launch("sim:ranks=4,alpha=1,beta=0.5,gap=0", hear_all, &h));
    for (int k = 0; k < 3; k++) {
        cr_assert(eq(int, h.peer[k], 3 - k));
        cr_assert(eq(dbl, h.time[k], 3.5 + 2 * k));
    }
}

Test(sim, every_run_is_the_same)
{
    hearing first = {{0}}, second = {{0}};

    expect_ok(tally_launch("sim:ranks=13", hear_all, &first));
    expect_ok(tally_launch("sim:ranks=13", hear_all, &second));
    cr_assert(memcmp(&first, &second, sizeof first) == 0);
}

typedef struct two_messages {
    int from[2], to[2];
    double last_arrival;
} two_messages;

static tally_status send_two(tally_comm *c, void *context)
{
    two_messages *m = context;

    for (int i = 0; i < 2; i++)
        if (c->rank == m->from[i]) TALLY_TRY(send(c, m->to[i], 4));
    for (int i = 0; i < 2; i++)
        if (c->rank == m->to[i]) TALLY_TRY(receive(c, m->from[i], NULL));
    m->last_arrival = fmax(m->last_arrival, tally_now(c));
    return TALLY_OK;
}

static double last_arrival(int from, int to, int other_from, int other_to)
{
    two_messages m = {
        .from = {from, other_from},
          .to = {to,   other_to  }
    };

    expect_ok(tally_launch("sim:ranks=6,node=2,alpha=1,beta=0.5,gap=0", send_two, &m));
    return m.last_arrival;
}

/* A message takes 1 + 4/2 seconds, and 4/2 more behind another in the same direction. */
Test(sim, the_ranks_of_a_node_share_its_link)
{
    cr_assert(eq(dbl, last_arrival(0, 2, 1, 4), 5.0));
    cr_assert(eq(dbl, last_arrival(2, 0, 4, 1), 5.0));
    cr_assert(eq(dbl, last_arrival(0, 2, 3, 1), 3.0));
}

static tally_status near_then_far(tally_comm *c, void *context)
{
    double *times = context;

    if (c->rank == 0) {
        TALLY_TRY(send(c, 1, 4));
        TALLY_TRY(send(c, 2, 4));
        TALLY_TRY(send(c, 0, 4));
    }
    if (c->rank < 3) TALLY_TRY(receive(c, 0, NULL));
    times[c->rank] = tally_now(c);
    cr_assert(eq(int, c->node_size, 2));
    cr_assert(eq(int, c->node_rank, c->rank % 2));
    return TALLY_OK;
}

/* Inside the node 1/4 + 4/8 = 0.75, and the way out is busy until 0.5; between nodes
 * 0.5 + 1 + 4/2 = 3.5; to oneself nothing. */
Test(sim, links_inside_and_between_nodes_differ)
{
    double times[4];

    expect_ok(tally_launch("sim:ranks=4,node=2,alpha=1,beta=0.5,alpha_node=0.25,"
                           "beta_node=0.125,gap=0,gap_node=0",
                           near_then_far, times));
    cr_assert(eq(dbl, times[0], 0.0));
    cr_assert(eq(dbl, times[1], 0.75));
    cr_assert(eq(dbl, times[2], 3.5));
    cr_assert(eq(dbl, times[3], 0.0));
}

/* ---- rendezvous ---- */

static tally_status receiver_is_late(tally_comm *c, void *context)
{
    double *times = context;

    if (c->rank == 0) {
        TALLY_TRY(send(c, 1, 4));
    } else {
        tally_spend(c, 5);
        TALLY_TRY(receive(c, 0, NULL));
    }
    times[c->rank] = tally_now(c);
    return TALLY_OK;
}

/* They meet at 5: the last byte leaves at 5 + 2 and arrives at 5 + 1 + 2. */
Test(sim, rendezvous_starts_when_both_are_there)
{
    double times[2];

    expect_ok(tally_launch("sim:ranks=2,alpha=1,beta=0.5,gap=0,rendezvous=true",
                           receiver_is_late, times));
    cr_assert(eq(dbl, times[0], 7.0));
    cr_assert(eq(dbl, times[1], 8.0));
}

static tally_status both_send_first(tally_comm *c, void *context)
{
    (void)context;
    TALLY_TRY(send(c, 1 - c->rank, 4));
    TALLY_TRY(receive(c, 1 - c->rank, NULL));
    return TALLY_OK;
}

Test(sim, rendezvous_finds_a_cycle_of_sends_that_buffers_hide)
{
    expect_ok(tally_launch("sim:ranks=2", both_send_first, NULL));
    expect_fail(tally_launch("sim:ranks=2,rendezvous=true", both_send_first, NULL),
                DEADLOCK,
                "rank 0 waits to send to rank 1 (tag 5), rank 1 waits to send to rank "
                "0 (tag 5)");
}

static tally_status send_is_abandoned(tally_comm *c, void *context)
{
    char value = 1, got = 0;
    tally_request r = {0};

    (void)context;
    if (c->rank == 0) {
        TALLY_TRY(tally_isend(c, 1, TAG, &value, 1, &r));
        tally_abandon(c, &r);
        value = 2;
        TALLY_TRY(tally_isend(c, 1, TAG, &value, 1, &r));
    } else {
        tally_spend(c, 1);
        TALLY_TRY(tally_irecv(c, 0, TAG, &got, 1, &r));
    }
    TALLY_TRY(tally_wait(c, &r, NULL));
    cr_assert(c->rank == 0 || got == 2);
    return TALLY_OK;
}

Test(sim, an_abandoned_rendezvous_never_meets)
{
    expect_ok(tally_launch("sim:ranks=2,rendezvous=true", send_is_abandoned, NULL));
}

/* ---- deadlines and tests ---- */

static tally_status deadline_first(tally_comm *c, void *context)
{
    char got;
    tally_request r = {0}, *const all[] = {&r};
    int which;

    (void)context;
    if (c->rank == 0) return send(c, 1, 4);
    TALLY_TRY(tally_irecv(c, 0, TAG, &got, 1, &r));
    TALLY_TRY(tally_wait_some(c, all, 1, 2.5, &which, NULL));
    cr_assert(eq(int, which, -1));
    cr_assert(eq(dbl, tally_now(c), 2.5));
    tally_abandon(c, &r);
    return TALLY_OK;
}

Test(sim, a_wait_ends_exactly_at_its_deadline)
{
    expect_ok(tally_launch("sim:ranks=2,alpha=1,beta=0.5,gap=0", deadline_first, NULL));
}

static tally_status earliest_of_two(tally_comm *c, void *context)
{
    char got[2][8];
    tally_request r[2] = {{0}}, *const all[] = {&r[0], &r[1]};
    int which;

    (void)context;
    if (c->rank > 0) {
        tally_spend(c, c->rank == 1 ? 2 : 1);
        return send(c, 0, 1);
    }
    for (int k = 0; k < 2; k++)
        TALLY_TRY(tally_irecv(c, k + 1, TAG, got[k], 8, &r[k]));
    TALLY_TRY(tally_wait_some(c, all, 2, (double)INFINITY, &which, NULL));
    cr_assert(eq(int, which, 1));
    cr_assert(eq(dbl, tally_now(c), 2.0));
    TALLY_TRY(tally_wait_some(c, all, 2, (double)INFINITY, &which, NULL));
    cr_assert(eq(int, which, 0));
    cr_assert(eq(dbl, tally_now(c), 3.0));
    return TALLY_OK;
}

Test(sim, a_wait_for_several_ends_with_the_earliest)
{
    expect_ok(tally_launch("sim:ranks=3,alpha=1,beta=0,gap=0", earliest_of_two, NULL));
}

static tally_status loop_of_tests(tally_comm *c, void *context)
{
    char got;
    tally_request r = {0};
    bool done;

    (void)context;
    if (c->rank == 1) {
        tally_spend(c, 1e-3);
        return send(c, 0, 1);
    }
    TALLY_TRY(tally_irecv(c, 1, TAG, &got, 1, &r));
    do
        TALLY_TRY(tally_test(c, &r, &done, NULL));
    while (!done);
    /* In steps of a microsecond from 0 to the arrival at 2 ms. */
    cr_assert(tally_now(c) >= 2e-3 && tally_now(c) < 2e-3 + 2e-6);
    return TALLY_OK;
}

Test(sim, a_loop_of_tests_makes_time_pass)
{
    expect_ok(tally_launch("sim:ranks=2,alpha=1e-3,beta=0", loop_of_tests, NULL));
}

/* ---- deadlocks ---- */

static tally_status all_wait_for_the_next(tally_comm *c, void *context)
{
    int *statuses = context;
    tally_status status = receive(c, (c->rank + 1) % c->size, NULL);

    if (statuses) statuses[c->rank] = (int)status;
    return status;
}

Test(sim, a_deadlock_says_who_waits_for_whom)
{
    int statuses[3];

    expect_fail(tally_launch("sim:ranks=3", all_wait_for_the_next, statuses), DEADLOCK,
                "rank 0 waits to receive from rank 1 (tag 5), "
                "rank 1 waits to receive from rank 2 (tag 5), "
                "rank 2 waits to receive from rank 0 (tag 5)");
    for (int r = 0; r < 3; r++)
        cr_assert(eq(int, statuses[r], (int)TALLY_DEADLOCK));
}

Test(sim, a_report_of_many_is_cut)
{
    expect_fail(tally_launch("sim:ranks=200", all_wait_for_the_next, NULL), DEADLOCK,
                " more are waiting");
    cr_assert(strstr(tally_error_sentence(), "rank 9 waits") != NULL);
}

static tally_status some_leave(tally_comm *c, void *context)
{
    (void)context;
    if (c->rank == 0) return TALLY_OK;
    return receive(c, c->rank == 1 ? 0 : TALLY_ANY, NULL);
}

Test(sim, a_rank_that_has_ended_is_named)
{
    expect_fail(tally_launch("sim:ranks=3", some_leave, NULL), DEADLOCK,
                "rank 1 waits to receive from rank 0 (tag 5), which has ended, "
                "rank 2 waits to receive from any rank (tag 5)");
}

static tally_status sub_deadlock(tally_comm *c, void *context)
{
    tally_comm *sub;

    (void)context;
    TALLY_TRY(tally_comm_split(c, c->rank % 2, 0, &sub));
    tally_status status = receive(sub, (sub->rank + 1) % sub->size, NULL);
    tally_comm_close(sub);
    return status;
}

Test(sim, a_report_names_ranks_of_the_world)
{
    expect_fail(tally_launch("sim:ranks=4", sub_deadlock, NULL), DEADLOCK,
                "rank 1 waits to receive from rank 3 (tag 5)");
}

/* ---- failures ---- */

static tally_status rank_two_fails(tally_comm *c, void *context)
{
    int *statuses = context;
    tally_status status;

    if (c->rank == 2)
        status = TALLY_FAIL(FILE, "cannot open x");
    else
        status = tally_barrier(c);
    statuses[c->rank] = (int)status;
    if (c->rank == 0)
        cr_assert(
            eq(str, tally_error_sentence(), "rank 2 failed first: cannot open x"));
    return status;
}

Test(sim, one_failure_ends_all_and_its_sentence_is_the_caller_s)
{
    int statuses[4];

    expect_fail(tally_launch("sim:ranks=4", rank_two_fails, statuses), FILE, "x");
    cr_assert(eq(str, tally_error_sentence(), "cannot open x"));
    cr_assert(strstr(tally_error_trace(), "rank_two_fails") != NULL);
    cr_assert(not(tally_error_agreed()));
    for (int r = 0; r < 4; r++)
        cr_assert(eq(int, statuses[r], (int)(r == 2 ? TALLY_FILE : TALLY_ABORTED)));
}

static tally_status rank_two_tells(tally_comm *c, void *context)
{
    tally_status status = TALLY_OK;

    (void)context;
    if (c->rank == 2) status = TALLY_FAIL(FILE, "cannot open x");
    return tally_agree(c, status);
}

Test(sim, an_agreed_failure_stays_agreed)
{
    expect_fail(tally_launch("sim:ranks=4", rank_two_tells, NULL), FILE, "x");
    cr_assert(eq(str, tally_error_sentence(), "rank 2: cannot open x"));
    cr_assert(tally_error_agreed());
}

static tally_status rank_one_aborts(tally_comm *c, void *context)
{
    int *statuses = context;

    if (c->rank == 1) {
        tally_spend(c, 1);
        tally_abort(c, 7);
        return TALLY_OK;
    }
    statuses[c->rank] = (int)tally_barrier(c);
    return TALLY_OK;
}

Test(sim, an_abort_ends_all_ranks)
{
    int statuses[3] = {0};

    expect_fail(tally_launch("sim:ranks=3", rank_one_aborts, statuses), ABORTED,
                "rank 1 aborted: code 7");
    cr_assert(eq(int, statuses[0], (int)TALLY_ABORTED));
    cr_assert(eq(int, statuses[2], (int)TALLY_ABORTED));
}

/* A rank that fails in the middle of everything leaves nothing behind (the leak checker
 * judges), and no other rank hangs. */
static tally_status fails_amid_sums(tally_comm *c, void *context)
{
    tally_real v[64] = {0};
    tally_sum s;
    tally_status status;

    (void)context;
    TALLY_TRY(tally_sum_open(&s, c, TALLY_USER, 1, TALLY_SUM_RING, 64));
    status = tally_sum_start(&s, v, 64);
    if (c->rank == 3 && !status) status = TALLY_FAIL(DIVERGED, "not finite");
    if (!status) status = tally_sum_wait(&s);
    tally_sum_close(&s);
    return status;
}

Test(sim, a_failure_amid_a_sum_is_clean)
{
    expect_fail(tally_launch("sim:ranks=5", fails_amid_sums, NULL), DIVERGED, "finite");
    expect_fail(tally_launch("sim:ranks=5,rendezvous=true", fails_amid_sums, NULL),
                DIVERGED, "finite");
}

/* ---- many ---- */

static tally_status many(tally_comm *c, void *context)
{
    double *times = context;

    TALLY_TRY(comm_barrier(c));
    times[c->rank] = tally_now(c);
    return TALLY_OK;
}

/* Dissemination: log16 256 = 2 rounds of one alpha each, for everybody. */
Test(sim, a_barrier_of_256_takes_2_rounds)
{
    double times[256];

    expect_ok(tally_launch("sim:ranks=256,alpha=1,beta=0,gap=0", many, times));
    for (int r = 0; r < 256; r++)
        cr_assert(eq(dbl, times[r], 2.0));
}

/* ---- the CPU clock ---- */

/* times: what rank r was charged, and the CPU time that its thread used, at 2 r and 2 r + 1. */
static tally_status compute_on_rank_0(tally_comm *c, void *context)
{
    double *times = (double *)context + 2 * (size_t)c->rank;

    while (c->rank == 0 && tally_thread_seconds() < 0.02)
        continue;
    tally_spend(c, 1000);
    times[0] = tally_now(c);
    times[1] = tally_thread_seconds();
    return TALLY_OK;
}

Test(sim, the_cpu_clock_charges_a_rank_its_own_time_and_no_declared_work)
{
    double times[4];

    expect_ok(
        tally_launch("sim:ranks=2,clock=cpu,speeds=2x1", compute_on_rank_0, times));
    cr_assert(ge(dbl, times[0], 0.009));
    cr_assert(le(dbl, times[0], times[1] / 2));
    cr_assert(le(dbl, times[2], times[3]));
}

/* Part p declares 1000 (p + 1) seconds, which dwarf the real CPU time. */
static void work_by_part(void *streams, size_t part)
{
    simulated_team_set_streaming(*(const bool *)streams);
    tally_thread_seconds_add(1000 * (double)(part + 1));
}

static void work_nested(void *streams, size_t part)
{
    (void)part;
    tally_team_share(2, work_by_part, streams);
}

static void work_from_queue(void *queue, size_t part)
{
    (void)part;
    while (tally_team_take(queue) < 6)
        tally_thread_seconds_add(1000);
}

typedef struct region {
    void (*work)(void *context, size_t part);
    void *context;
    double seconds;
} region;

static tally_status run_region(tally_comm *c, void *context)
{
    region *r = context;
    const double start = tally_now(c);

    tally_team_share(4, r->work, r->context);
    r->seconds = tally_now(c) - start;
    return TALLY_OK;
}

static double time_region(const char *spec, void (*work)(void *, size_t), void *context)
{
    region r = {work, context};

    expect_ok(tally_launch(spec, run_region, &r));
    cr_assert(not(simulated_team_is_active()));
    return r.seconds;
}

Test(sim, a_parallel_region_is_charged_its_longest_part)
{
    const char *spec = "sim:clock=cpu,memory_bandwidth=0";
    atomic_size_t queue = 0;
    bool streams = true;

    cr_assert(fabs(time_region(spec, work_by_part, &streams) - 4000) < 100);
    cr_assert(fabs(time_region(spec, work_nested, &streams) - 3000) < 100);
    cr_assert(fabs(time_region(spec, work_from_queue, &queue) - 2000) < 100);
}

/* Any core moves more than 1 kB/s, so the four parts take longer than they do in turn. */
Test(sim, streaming_loops_share_the_memory_bandwidth_of_a_node)
{
    const char *one = "sim:clock=cpu,memory_bandwidth=1e3",
               *two = "sim:clock=cpu,memory_bandwidth=1e3,node=2";
    bool streams = true;
    const double alone = time_region(one, work_by_part, &streams);

    cr_assert(alone > 10000);
    cr_assert(fabs(time_region(two, work_by_part, &streams) / alone - 2) < 0.01);
    streams = false;
    cr_assert(fabs(time_region(one, work_by_part, &streams) - 4000) < 100);
}

Test(sim, faster_cores_have_the_same_memory_bandwidth)
{
    const char *usual = "sim:clock=cpu,memory_bandwidth=1e3",
               *fast = "sim:clock=cpu,memory_bandwidth=1e3,speeds=4";
    bool streams = true;
    const double seconds = time_region(usual, work_by_part, &streams);

    cr_assert(fabs(time_region(fast, work_by_part, &streams) / seconds - 1) < 0.01);
    streams = false;
    cr_assert(fabs(time_region(fast, work_by_part, &streams) - 1000) < 100);
}

static tally_status receive_early_and_late(tally_comm *c, void *context)
{
    double *times = context;

    if (c->rank == 3) sim_delay(c, 1e6);
    TALLY_TRY(c->rank < 2 ? send(c, c->rank + 2, 10) : receive(c, c->rank - 2, NULL));
    times[c->rank] = tally_now(c);
    return TALLY_OK;
}

/* A message costs each end 1000 + 10 * 200, and takes 10 * 1.5 * 1000 on the link.  Rank 2
 * copies while it waits.  These costs dwarf the real CPU time. */
Test(sim, the_cpu_clock_charges_tcp_at_both_ends)
{
    double times[4];

    expect_ok(tally_launch(
        "sim:clock=cpu,beta=1000,tcp_message=1000,tcp_byte=200,tcp_headers=0.5",
        receive_early_and_late, times));
    cr_assert(epsilon_eq(dbl, times[0], 3000, 100));
    cr_assert(epsilon_eq(dbl, times[2], 17000, 100));
    cr_assert(epsilon_eq(dbl, times[3], 1003000, 100));
    expect_ok(tally_launch("sim:clock=cpu,node=0,tcp_message=1000",
                           receive_early_and_late, times));
    cr_assert(epsilon_eq(dbl, times[2], 0, 100));
}

/* ---- waits by events ---- */

typedef struct watcher {
    double falls_silent; /* when rank 1 does */
    bool gives_up;
    int wakes;
    double end;
} watcher;

/* Rank 0 checks every second whether rank 1, which sends nothing, has been silent for 4 s. */
static tally_status watch_rank_1(tally_comm *c, void *context)
{
    watcher *w = context;
    tally_request r = {0}, *list = &r;
    int which;

    if (c->rank == 1) {
        TALLY_TRY(receive(c, 2, NULL));
        return TALLY_OK;
    }
    if (c->rank == 2) {
        tally_spend(c, w->falls_silent);
        TALLY_TRY(send(c, 1, 0));
        return TALLY_OK;
    }
    TALLY_TRY(tally_irecv(c, 1, TAG, NULL, 0, &r));
    for (; !w->gives_up || sim_silence(c, 1) < 4; w->wakes++)
        TALLY_TRY(sim_wait_or_check(c, &list, 1, 1, (double)INFINITY, &which, NULL));
    tally_abandon(c, &r);
    w->end = tally_now(c);
    return TALLY_OK;
}

Test(sim, a_wait_skips_the_checks_until_a_rank_falls_silent)
{
    watcher w = {.falls_silent = 1e6 + 0.5, .gives_up = true};

    expect_ok(tally_launch("sim:ranks=3", watch_rank_1, &w));
    cr_assert(eq(dbl, w.end, 1e6 + 5));
    cr_assert(le(int, w.wakes, 8));
}

Test(sim, checks_that_never_give_up_are_a_deadlock)
{
    expect_fail(tally_launch("sim:ranks=3", watch_rank_1, &(watcher){0}), DEADLOCK,
                "rank 0 waits to receive from rank 1");
}

/* ---- seeds and faults ---- */

enum { MESSAGES = 40 };

typedef struct arrivals {
    int senders[2 * MESSAGES];
    int stops_after[3]; /* messages of each rank; 0: never */
    double end;
} arrivals;

static tally_status send_to_rank_0(tally_comm *c, void *context)
{
    arrivals *a = context;

    for (int i = 0; c->rank == 0 && i < 2 * MESSAGES; i++)
        TALLY_TRY(receive(c, TALLY_ANY, &a->senders[i]));
    for (int i = 1; c->rank > 0 && i <= MESSAGES; i++) {
        tally_spend(c, 1e-3);
        TALLY_TRY(send(c, 0, 1));
        if (tally_stop_requested() && !a->stops_after[c->rank])
            a->stops_after[c->rank] = i;
    }
    if (c->rank == 0) a->end = tally_now(c);
    return TALLY_OK;
}

Test(sim, a_seed_decides_the_order_of_arrival)
{
    static const char *const specs[] = {"sim:ranks=3", "sim:ranks=3,seed=5",
                                        "sim:ranks=3,seed=5", "sim:ranks=3,seed=10"};
    arrivals a[4] = {0};

    for (int i = 0; i < 4; i++)
        expect_ok(tally_launch(specs[i], send_to_rank_0, &a[i]));
    for (int i = 0; i < 2 * MESSAGES; i++)
        cr_assert(eq(int, a[0].senders[i], 1 + i % 2));
    for (int i = 1; i < 4; i++)
        cr_assert(eq(int, !memcmp(a[i].senders, a[i - 1].senders, sizeof a->senders),
                     i == 2));
    cr_assert(eq(dbl, a[1].end, a[2].end));
}

Test(sim, a_stop_reaches_one_rank_at_its_message)
{
    arrivals a = {0};

    expect_ok(
        tally_launch("sim:ranks=3,fault=stop@7,fault_rank=2", send_to_rank_0, &a));
    cr_assert(eq(int, a.stops_after[1], 0));
    cr_assert(eq(int, a.stops_after[2], 7));
    cr_assert(not(tally_stop_requested()));
}

Test(sim, a_freeze_lasts_as_long_at_any_speed)
{
    arrivals a = {0};

    expect_ok(tally_launch(
        "sim:ranks=3,alpha=0,beta=0,speeds=2,fault=freeze@7,fault_rank=2,fault_seconds=100",
        send_to_rank_0, &a));
    cr_assert(epsilon_eq(dbl, a.end, 100 + MESSAGES * 1e-3 / 2, 1e-9));
}

Test(sim, a_killed_rank_sends_no_more)
{
    arrivals a = {0};
    int count = 0;

    expect_fail(
        tally_launch("sim:ranks=3,fault=kill@7,fault_rank=2", send_to_rank_0, &a),
        NETWORK, "rank 2 was killed at its message 7");
    for (int i = 0; i < 2 * MESSAGES; i++)
        count += a.senders[i] == 2;
    cr_assert(eq(int, count, 6));
}

Test(sim, a_malformed_fault_is_refused)
{
    static const char *const cases[][2] = {
        {"sim:fault=kill",                   "expected stop@K, freeze@K or kill@K"},
        {"sim:fault=kill@0",                 "fault=kill@0: expected"             },
        {"sim:fault=stop@-1",                "fault=stop@-1: expected"            },
        {"sim:fault=stop@3x",                "fault=stop@3x: expected"            },
        {"sim:fault=crash@3",                "fault=crash@3: expected"            },
        {"sim:fault=kill@3,fault_rank=4",    "the ranks are 0 to 3"               },
        {"sim:fault_rank=1",                 "fault_rank needs a fault"           },
        {"sim:fault=kill@3,fault_seconds=1", "fault_seconds needs fault=freeze@K" }
    };

    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++)
        expect_fail(tally_launch(cases[i][0], send_to_rank_0, NULL), OPTION,
                    cases[i][1]);
}
