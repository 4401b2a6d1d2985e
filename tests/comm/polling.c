/* polling.c — ranks sleep only without progress, or where they share their CPUs. */

#include "comm/polling.h"

#include "comm/collective/shm.h"
#include "comm/process_group/messenger.h"
#include "kernels/gemm/gemm.h"
#include "support/expect.h"

#include <criterion/criterion.h>
#include <criterion/new/assert.h>

#include <math.h>
#include <sys/resource.h>

static tally_cpu_place place(uint64_t machine, uint64_t cpus)
{
    return (tally_cpu_place){
        .machine = machine, .bound = {{cpus}}, .quota = (double)INFINITY};
}

Test(polling, ranks_share_the_cpus_that_they_have_in_common)
{
    const tally_cpu_place all[] = {place(1, 0x3), place(1, 0x3), place(1, 0x3),
                                   place(1, 0xc), place(2, 0x3)};
    tally_cpu_place limited = all[3];

    cr_assert(eq(dbl, tally_polling_cpus(&all[0], all, 5, 1), 2.0 / 3));
    cr_assert(eq(dbl, tally_polling_cpus(&all[3], all, 5, 4), 2));
    cr_assert(eq(dbl, tally_polling_cpus(&all[4], all, 5, 1), 2));
    limited.quota = 2;
    cr_assert(eq(dbl, tally_polling_cpus(&limited, all, 5, 4), 0.5));
}

Test(polling, is_short_if_threads_outnumber_cpus)
{
    tally_gemm_threads(1);
    tally_polling_set_cpus(2.0 / 3);
    cr_assert(eq(dbl, tally_polling_seconds(), TALLY_POLL_SHORT));
    tally_polling_set_cpus(1);
    cr_assert(eq(dbl, tally_polling_seconds(), TALLY_POLL_LONG));
    tally_gemm_threads(2);
    cr_assert(eq(dbl, tally_polling_seconds(), TALLY_POLL_SHORT));
}

Test(polling, idle_time_counts_from_the_last_progress)
{
    tally_idle idle = {0};

    cr_assert(eq(dbl, tally_idle_seconds(&idle, 10), 0));
    cr_assert(eq(dbl, tally_idle_seconds(&idle, 12), 2));
    cr_assert(eq(dbl, tally_idle_seconds(&idle, 15), 5));
    tally_polling_progress();
    cr_assert(eq(dbl, tally_idle_seconds(&idle, 16), 0));
    cr_assert(eq(dbl, tally_idle_seconds(&idle, 17), 1));
}

/* ---- a wait for shared memory, on a scripted clock ---- */

enum { POLLS = 400 };

typedef struct scripted_wait {
    tally_task task;
    bool progresses;
    double tick; /* seconds from one reading of the clock to the next */
    double time;
    unsigned polls;
    long sleeps;
} scripted_wait;

static scripted_wait script;

static double read_clock(tally_comm *c)
{
    (void)c;
    return script.time += script.tick;
}

static tally_status advance(tally_task *t)
{
    unsigned long long counter = 0;

    script.polls++;
    if (script.progresses)
        tally_shm_count(t->comm, &(tally_window){.base = &counter}, 0, script.polls);
    t->done = script.polls == POLLS;
    return TALLY_OK;
}

/* A sleep is a voluntary context switch, and a yield is none. */
static long count_sleeps(void)
{
    struct rusage usage;

    cr_assert(eq(int, getrusage(RUSAGE_THREAD, &usage), 0));
    return usage.ru_nvcsw;
}

static tally_status wait_by_script(tally_comm *c, void *context)
{
    const tally_comm_ops *real = c->ops;
    tally_comm_ops scripted = *real;
    tally_request none = {.peer = TALLY_ANY};
    const long before = count_sleeps();

    (void)context;
    scripted.now = read_clock;
    c->ops = &scripted;
    script.task = (tally_task){c, advance, &none, 1, .spins = true};
    expect_ok(tally_task_start(&script.task));
    expect_ok(tally_task_wait(&script.task));
    c->ops = real;
    script.sleeps = count_sleeps() - before;
    return TALLY_OK;
}

static bool sleeps(bool progresses, double cpus, double tick)
{
    script = (scripted_wait){.progresses = progresses, .tick = tick};
    tally_gemm_threads(1);
    tally_polling_set_cpus(cpus);
    expect_ok(tally_launch("self", wait_by_script, NULL));
    return script.sleeps > POLLS / 10;
}

Test(polling, a_long_wait_sleeps_only_without_progress)
{
    cr_assert(not(sleeps(true, 1, TALLY_POLL_LONG / 10)));
    cr_assert(sleeps(false, 1, TALLY_POLL_LONG / 10));
}

Test(polling, a_long_wait_on_a_shared_cpu_sleeps_despite_progress)
{
    cr_assert(sleeps(true, 0.5, TALLY_POLL_LONG / 10));
    cr_assert(sleeps(true, 1, 2 * TALLY_POLL_LONG)); /* each yield lasts long */
}

/* ---- long messages of a process group ---- */

static tally_status send_to_self(tally_comm *c, void *context)
{
    static char sent[1 << 20], received[sizeof sent];
    tally_transfers t = {.awaited = TALLY_ANY};
    tally_messenger m = {0};

    (void)context;
    expect_ok(tally_messenger_open(&m, c));
    tally_messenger_receive(&m, &t, 0, (tally_pg_buffer){received, sizeof received});
    cr_assert(eq(u64, tally_messenger_bytes_in_flight(&m), 0));
    tally_messenger_send(&m, &t, 0, (tally_pg_buffer){sent, sizeof sent});
    cr_assert(eq(u64, tally_messenger_bytes_in_flight(&m), sizeof sent));
    tally_messenger_poll(&m, -(double)INFINITY);
    cr_assert(eq(sz, t.pending, 0));
    cr_assert(eq(u64, tally_messenger_bytes_in_flight(&m), 0));
    tally_messenger_close(&m);
    return TALLY_OK;
}

Test(polling, a_payload_is_in_flight_from_its_send_to_its_arrival)
{
    expect_ok(tally_launch("self", send_to_self, NULL));
}
