/* Which of three hosts with two slots each take part in a launch. */

#include "cli/elastic/admission.h"

#include "support/expect.h"

static elastic_job job = {.trains = true, .folder = "run", .ranks = 4};
static history run_history = {.id = "ours"};
static host hosts[3];
static host_table table = {
    .job = &job, .history = &run_history, .at = hosts, .count = 3};

static void list_hosts(void)
{
    EACH_HOST(h, &table) *h =
        (host){.entry.slots = 2, .listed = true, .state = HOST_READY};
}

TestSuite(admission, .init = list_hosts);

static bool plans(bool redundant, uint64_t first, uint64_t second, uint64_t third)
{
    admission_plan(&table, redundant);
    return hosts[0].planned == first && hosts[1].planned == second &&
           hosts[2].planned == third;
}

Test(admission, spreads_processes_over_the_slots_of_ready_hosts)
{
    cr_assert(plans(false, 2, 1, 1));
    job.ranks = 8;
    hosts[1].state = HOST_CONNECTING;
    cr_assert(plans(false, 2, 0, 2));
    cr_assert(admission_available(&table) == 2);
}

Test(admission, removes_one_host_at_a_time_and_only_with_second_copies)
{
    EACH_HOST(h, &table) h->processes = 1;
    hosts[0].listed = hosts[1].listed = false;
    cr_assert(plans(false, 2, 1, 1));
    cr_assert(plans(true, 0, 2, 2));
}

Test(admission, prefers_a_host_with_this_run_and_refuses_one_with_another)
{
    json_auto_t *hello = json_pack("{sbs{ss}}", "holds", true, "history", "id", "ours");

    hosts[2].hello = hello;
    job.ranks = 1;
    cr_assert(plans(false, 0, 0, 1));
    cr_assert(admission_accepts(&table, &hosts[2], NULL));
    run_history = (history){.id = "another"};
    cr_assert(not(admission_accepts(&table, &hosts[2], NULL)));
    cr_assert(admission_accepts(&table, &hosts[0], NULL));
}
