/* Which of three hosts with two slots each take part in a launch. */

#include "cli/elastic/admission.h"

#include "tally/tally.h"

#include "cli/elastic/policy/identity.h"
#include "cli/elastic/policy/placement.h"
#include "run/config/config.h"
#include "support/expect.h"

#include <string.h>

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
    cr_assert(admission_compare(&table, &hosts[2], NULL) == HELD_THIS_RUN);
    run_history = (history){.id = "another", .command = "other"};
    cr_assert(admission_compare(&table, &hosts[2], NULL) == HELD_OTHER_OPTIONS);
    cr_assert(admission_compare(&table, &hosts[0], NULL) == HELD_THIS_RUN);
}

static json_t *holding(const char *id, int term, int step, const char *rate)
{
    return json_pack("{sbsis{sssssisis[]s{ss}}}", "holds", true, "step", step,
                     "history", "id", id, "version", TALLY_VERSION, "term", term,
                     "saved", step, "events", "options", "rate", rate);
}

Test(admission, continues_the_furthest_run_with_the_same_options)
{
    json_auto_t *later = hosts[0].hello = holding("later", 3, 10, "0.1");
    json_auto_t *further = hosts[1].hello = holding("further", 2, 500, "0.1");
    json_auto_t *other = hosts[2].hello = holding("other", 4, 900, "0.5");

    history_open(&run_history, "any");
    run_history.options = json_pack("{ss}", "rate", "0.1");
    cr_assert(later && further && other);
    cr_assert(admission_compare(&table, &hosts[1], NULL) == HELD_FURTHER_RUN);
    expect_ok(admission_find_run(&table, &job, NULL));
    cr_assert(eq(str, run_history.id, "further"));
    cr_assert(admission_compare(&table, &hosts[0], NULL) == HELD_SHORTER_RUN);
    cr_assert(admission_compare(&table, &hosts[2], NULL) == HELD_OTHER_OPTIONS);
    json_object_set_new(run_history.options, "rate", json_string("0.2"));
    expect_fail(admission_find_run(&table, &job, NULL), BUSY,
                "--lr is 0.1 there and 0.2 here");
    history_close(&run_history);
}

/* The same arguments may name a run file that has changed, or get other defaults. */
Test(admission, compares_only_the_arguments_of_a_run_of_another_version)
{
    json_auto_t *hello = holding("stored", 1, 10, "0.5");
    json_t *stored = json_object_get(hello, "history");
    char difference[MAX_DIFFERENCE_BYTES];

    history_open(&run_history, "same");
    run_history.options = json_pack("{ss}", "rate", "0.1");
    json_object_set_new(stored, "command", json_string("same"));
    cr_assert(not(identity_matches(&run_history, stored, difference)));
    json_object_del(stored, "version");
    cr_assert(identity_matches(&run_history, stored, difference));
    json_object_set_new(stored, "command", json_string("other"));
    cr_assert(not(identity_matches(&run_history, stored, difference)));
    history_close(&run_history);
}

Test(admission, gives_faster_hosts_more_work)
{
    TALLY_SCOPED_STRBUF text = {0};

    hosts[0].speed = 5;
    hosts[1].speed = 9;
    hosts[2].speed = 10;
    cr_assert(plans(false, 1, 2, 1));
    for (int i = 0; i < 3; i++) {
        hosts[i].processes = hosts[i].planned;
        hosts[i].some_rank = 3 - i;
    }
    placement_options(&table, &text);
    cr_assert(eq(str, text.at, ",threads=1,speeds=1x1x1x0.5"));
}

static uint64_t default_ranks(const char *strategy)
{
    job.ranks = 0;
    job.rank_unit = 1;
    run_history.ranks = 0;
    expect_ok(tally_settings_set(&job.settings, "strategy", strategy));
    expect_ok(tally_settings_resolve(&job.settings));
    placement_choose(&table, &job);
    tally_settings_close(&job.settings);
    return job.ranks;
}

Test(admission, chooses_ranks_that_divide_evenly_after_a_loss)
{
    host four[] = {hosts[0], hosts[0], hosts[0], hosts[0]};
    const uint64_t expected[] = {2, 4, 12, 24};

    table.at = four;
    for (size_t i = 0; i < 4; i++) {
        table.count = i + 1;
        cr_assert(eq(u64, default_ranks("allreduce"), expected[i]));
    }
    cr_assert(eq(u64, default_ranks("sparseloco"), 8));
    table.at = hosts;
}

Test(admission, gives_real_ranks_to_all_slots_in_whole_replicas)
{
    job.has_real_ranks = true;
    job.ranks = 0;
    job.rank_unit = job.min_ranks = 1;
    cr_assert(plans(false, 2, 2, 2));
    job.rank_unit = job.min_ranks = 4;
    cr_assert(plans(false, 2, 1, 1));
    hosts[0].state = hosts[1].state = HOST_ABSENT;
    cr_assert(plans(false, 0, 0, 4));
}

Test(admission, keeps_the_virtual_ranks_of_a_stored_run)
{
    job.allows_real_ranks = true;
    job.ranks = 0;
    run_history.ranks = 3;
    placement_choose(&table, &job);
    cr_assert(plans(false, 1, 1, 1));
}

Test(admission, fills_unequal_hosts_with_ranks_of_equal_threads)
{
    json_auto_t *small = json_pack("{sisi}", "domains", 1, "threads", 8);
    json_auto_t *large = json_pack("{sisi}", "domains", 2, "threads", 12);

    hosts[0].hello = hosts[1].hello = small;
    hosts[2].hello = large;
    job.automatic = true;
    default_ranks("allreduce");
    cr_assert(eq(u64, job.added_threads, 4));
    cr_assert(plans(false, 2, 2, 6));
}
