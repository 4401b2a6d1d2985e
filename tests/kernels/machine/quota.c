#include "kernels/machine/quota.h"

#include "support/expect.h"
#include "support/system.h"

#include <math.h>

Test(quota, without_groups_there_is_none)
{
    const char *root = system_make();

    cr_assert(isinf(tally_quota_below(root)));
    system_remove();
}

Test(quota, the_tightest_group_of_version_2_counts)
{
    const char *root = system_make();

    system_put("/proc/self/cgroup", "0::/machine/job/step\\n");
    system_put("/sys/fs/cgroup/machine/job/step/cpu.max", "max 100000\\n");
    system_put("/sys/fs/cgroup/machine/job/cpu.max", "150000 100000\\n");
    system_put("/sys/fs/cgroup/machine/cpu.max", "80000 20000\\n");
    system_put("/sys/fs/cgroup/another/cpu.max", "10000 100000\\n");
    cr_assert(epsilon_eq(dbl, tally_quota_below(root), 1.5, 1e-9));
    system_remove();
}

/* In a container the group's path does not exist; version 2 is mounted alongside. */
Test(quota, a_group_of_version_1_is_found_inside_a_container)
{
    const char *root = system_make();

    system_put("/proc/self/cgroup", "5:cpuset:/\\n4:cpuacct,cpu:/docker/abc\\n0::/\\n");
    system_put("/sys/fs/cgroup/cpuset/cpu.cfs_quota_us", "1\\n");
    system_put("/sys/fs/cgroup/cpu/cpu.cfs_quota_us", "50000\\n");
    system_put("/sys/fs/cgroup/cpu/cpu.cfs_period_us", "100000\\n");
    cr_assert(epsilon_eq(dbl, tally_quota_below(root), 0.5, 1e-9));
    system_put("/sys/fs/cgroup/cpu/cpu.cfs_quota_us", "-1\\n");
    cr_assert(isinf(tally_quota_below(root)));
    system_put("/sys/fs/cgroup/unified/cpu.max", "300000 100000\\n");
    cr_assert(epsilon_eq(dbl, tally_quota_below(root), 3, 1e-9));
    system_remove();
}

Test(quota, a_fraction_of_a_cpu_counts_as_one)
{
    cr_assert(eq(sz, tally_quota_units(0.1, 4), 1));
    cr_assert(eq(sz, tally_quota_units(1.5, 4), 2));
    cr_assert(eq(sz, tally_quota_units(3, 4), 3));
    cr_assert(eq(sz, tally_quota_units(INFINITY, 4), 4));
}
