/* blame.c — after the weights have diverged, the hosts with the less common kernels are excluded. */

#include "cli/elastic/policy/blame.h"

#include <criterion/criterion.h>

#include <stdio.h>

enum { HOSTS = 3 };

/* Returns a bit for each excluded host.  The run began with the kernels "new". */
static int exclude(host hosts[HOSTS])
{
    const elastic_job job = {.timeout = 1};
    json_auto_t *events = json_array();
    history past = {.events = events, .kernels = "new"};
    host_table table = {.job = &job, .history = &past, .at = hosts, .count = HOSTS};
    const bool found = blame_kernels(&table);
    int excluded = 0;

    for (int i = 0; i < HOSTS; i++)
        excluded |= hosts[i].is_excluded << i;
    cr_assert_eq(found, excluded != 0);
    return excluded;
}

static host member(uint64_t processes, const char *kernels)
{
    host h = {.entry.name = "host", .processes = processes};

    snprintf(h.kernels, sizeof h.kernels, "%s", kernels);
    return h;
}

Test(blame, the_kernels_of_most_processes_stay)
{
    cr_assert_eq(
        exclude((host[]){member(1, "new"), member(1, "new"), member(1, "old")}), 4);
    cr_assert_eq(
        exclude((host[]){member(1, "new"), member(1, "new"), member(3, "old")}), 3);
}

Test(blame, the_kernels_of_the_run_win_a_tie)
{
    cr_assert_eq(
        exclude((host[]){member(2, "old"), member(1, "new"), member(1, "new")}), 1);
}

Test(blame, equal_kernels_exclude_no_host)
{
    cr_assert_eq(
        exclude((host[]){member(1, "new"), member(1, "new"), member(0, "old")}), 0);
}
