#include "base/system/memory.h"

#include "support/expect.h"
#include "support/system.h"

Test(memory, without_groups_it_is_that_of_the_machine)
{
    const char *root = system_make();
    system_put("/proc/meminfo",
               "MemTotal:  2000 kB\\nMemFree: 1 kB\\nMemAvailable: 500 kB\\n");
    cr_assert(eq(u64, tally_memory_below(root, MEMORY_LIMIT), 2000 * 1024));
    cr_assert(eq(u64, tally_memory_below(root, MEMORY_LEFT), 500 * 1024));
    system_remove();
}

Test(memory, swap_raises_the_hard_limit_of_the_machine_but_not_of_a_group)
{
    const char *root = system_make();
    system_put("/proc/meminfo", "MemTotal: 2000 kB\\nSwapTotal: 1000 kB\\n");
    cr_assert(eq(u64, tally_memory_below(root, MEMORY_LIMIT), 2000 * 1024));
    cr_assert(eq(u64, tally_memory_below(root, MEMORY_HARD_LIMIT), 3000 * 1024));
    system_put("/proc/self/cgroup", "0::/job\\n");
    system_put("/sys/fs/cgroup/job/memory.max", "100000\\n");
    system_put("/sys/fs/cgroup/job/memory.current", "99000\\n");
    cr_assert(eq(u64, tally_memory_below(root, MEMORY_HARD_LIMIT), 100000));
    system_remove();
}

Test(memory, the_tightest_group_of_version_2_counts)
{
    const char *root = system_make();
    system_put("/proc/meminfo", "MemTotal: 2000 kB\\nMemAvailable: 900 kB\\n");
    system_put("/proc/self/cgroup", "0::/job/step\\n");
    system_put("/sys/fs/cgroup/job/step/memory.max", "max\\n");
    system_put("/sys/fs/cgroup/job/memory.max", "100000\\n");
    system_put("/sys/fs/cgroup/job/memory.current", "70000\\n");
    system_put("/sys/fs/cgroup/job/memory.stat", "anon 1\\ninactive_file 20000\\n");
    cr_assert(eq(u64, tally_memory_below(root, MEMORY_LIMIT), 100000));
    cr_assert(eq(u64, tally_memory_below(root, MEMORY_LEFT), 50000));
    system_remove();
}

/* In a container the group's path does not exist, and the mounted root is its own
 * group. */
Test(memory, a_group_of_version_1_is_found_inside_a_container)
{
    const char *root = system_make();
    system_put("/proc/meminfo", "MemTotal: 2000 kB\\nMemAvailable: 900 kB\\n");
    system_put("/proc/self/cgroup", "9:cpu:/x\\n4:memory:/docker/abc\\n0::/\\n");
    system_put("/sys/fs/cgroup/memory/memory.limit_in_bytes", "80000\\n");
    system_put("/sys/fs/cgroup/memory/memory.usage_in_bytes", "30000\\n");
    cr_assert(eq(u64, tally_memory_below(root, MEMORY_LIMIT), 80000));
    cr_assert(eq(u64, tally_memory_below(root, MEMORY_LEFT), 50000));
    system_remove();
}

Test(memory, page_cache_is_free_but_tmpfs_is_not)
{
    const char *root = system_make();
    system_put("/proc/meminfo", "MemTotal: 2000 kB\\nMemAvailable: 900 kB\\n");
    system_put("/proc/self/cgroup", "0::/job/step\\n");
    system_put("/sys/fs/cgroup/job/memory.max", "100000\\n");
    system_put("/sys/fs/cgroup/job/memory.current", "99000\\n");
    system_put("/sys/fs/cgroup/job/memory.stat",
               "anon 5000\\nfile 90000\\nshmem 20000\\ninactive_file 10000\\n"
               "active_file 60000\\nslab_reclaimable 4000\\n");
    cr_assert(eq(u64, tally_memory_below(root, MEMORY_LEFT), 75000));
    system_remove();
}

Test(memory, version_1_counts_the_cache_of_children_and_the_limit_of_ancestors)
{
    const char *root = system_make();
    system_put("/proc/meminfo", "MemTotal: 2000 kB\\nMemAvailable: 900 kB\\n");
    system_put("/proc/self/cgroup", "4:memory:/docker/abc\\n");
    system_put("/sys/fs/cgroup/memory/memory.limit_in_bytes", "900000\\n");
    system_put("/sys/fs/cgroup/memory/memory.usage_in_bytes", "99000\\n");
    system_put("/sys/fs/cgroup/memory/memory.stat",
               "active_file 1\\nhierarchical_memory_limit 100000\\ntotal_shmem 20000\\n"
               "total_inactive_file 10000\\ntotal_active_file 60000\\n");
    cr_assert(eq(u64, tally_memory_below(root, MEMORY_LIMIT), 100000));
    cr_assert(eq(u64, tally_memory_below(root, MEMORY_LEFT), 71000));
    system_remove();
}

Test(memory, only_what_a_group_cannot_reclaim_or_swap_counts_against_its_limit)
{
    const char *root = system_make();
    system_put("/proc/meminfo", "MemTotal: 2000 kB\\nMemAvailable: 1 kB\\n");
    cr_assert(eq(u64, tally_memory_below(root, MEMORY_HARD_LEFT), UINT64_MAX));
    system_put("/proc/self/cgroup", "0::/job\\n");
    system_put("/sys/fs/cgroup/job/memory.max", "100000\\n");
    system_put("/sys/fs/cgroup/job/memory.current", "99000\\n");
    system_put("/sys/fs/cgroup/job/memory.stat",
               "active_file 6000\\nslab_reclaimable 3000\\n");
    cr_assert(eq(u64, tally_memory_below(root, MEMORY_HARD_LEFT), 10000));
    system_put("/proc/meminfo",
               "MemTotal: 2000 kB\\nSwapTotal: 90 kB\\nSwapFree: 50 kB\\n");
    cr_assert(eq(u64, tally_memory_below(root, MEMORY_HARD_LEFT), 10000 + 50 * 1024));
    system_put("/sys/fs/cgroup/job/memory.swap.max", "700\\n");
    cr_assert(eq(u64, tally_memory_below(root, MEMORY_HARD_LEFT), 10700));
    system_remove();
}

/* The 60,000 bytes that memory.stat omits may be cached directory entries. */
Test(memory, only_anonymous_pages_count_against_a_limit_of_version_1)
{
    const char *root = system_make();
    system_put("/proc/self/cgroup", "4:memory:/docker/abc\\n");
    system_put("/sys/fs/cgroup/memory/memory.limit_in_bytes", "100000\\n");
    system_put("/sys/fs/cgroup/memory/memory.usage_in_bytes", "99000\\n");
    system_put("/sys/fs/cgroup/memory/memory.stat",
               "total_inactive_anon 20000\\ntotal_active_anon 8000\\n"
               "total_active_file 10000\\ntotal_unevictable 1000\\n");
    cr_assert(eq(u64, tally_memory_below(root, MEMORY_LEFT), 11000));
    cr_assert(eq(u64, tally_memory_below(root, MEMORY_HARD_LEFT), 71000));
    system_put("/proc/meminfo", "SwapFree: 50 kB\\n");
    system_put("/sys/fs/cgroup/memory/memory.memsw.limit_in_bytes", "100700\\n");
    cr_assert(eq(u64, tally_memory_below(root, MEMORY_HARD_LEFT), 71700));
    system_remove();
}

Test(memory, an_ancestor_with_equal_limits_leaves_a_group_of_version_1_its_swap)
{
    const char *root = system_make();
    system_put("/proc/meminfo", "SwapFree: 50 kB\\n");
    system_put("/proc/self/cgroup", "4:memory:/job\\n");
    system_put("/sys/fs/cgroup/memory/memory.limit_in_bytes", "900000\\n");
    system_put("/sys/fs/cgroup/memory/memory.memsw.limit_in_bytes", "900000\\n");
    system_put("/sys/fs/cgroup/memory/job/memory.limit_in_bytes", "1000\\n");
    system_put("/sys/fs/cgroup/memory/job/memory.memsw.limit_in_bytes", "5000\\n");
    cr_assert(eq(u64, tally_memory_below(root, MEMORY_HARD_LEFT), 5000));
    system_remove();
}

/* ---- what fits ---- */

Test(memory, an_oversized_request_is_refused_by_name)
{
    expect_ok(tally_memory_check(1e6, "weights"));
    expect_fail(
        tally_memory_check(1e18, "activations of %d rows", 32), MEMORY,
        "activations of 32 rows take 1000000000 GB; this machine or its cgroup has ");
}

Test(memory, what_the_process_holds_counts_for_the_hard_limit)
{
    const uint64_t all = tally_memory_hard_limit();

    cr_assert(tally_memory_allows(all / 2));
    cr_assert(not(tally_memory_allows(all)));
    expect_ok(tally_memory_check((double)all / 2, "weights"));
    expect_fail(tally_memory_check((double)all, "weights"), MEMORY,
                "this process holds");
}

Test(memory, ranks_share_the_limit)
{
    double all = (double)tally_memory_hard_limit();

    expect_ok(tally_memory_check(1e-6 * all, "weights"));
    tally_memory_share(2000000, true);
    expect_fail(tally_memory_check(1e-6 * all, "weights"), MEMORY,
                "on each of 2000000 ranks");
}
