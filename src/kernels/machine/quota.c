/* quota.c — the CPU quota of this process's control groups.
 *
 *     version 2    cpu.max              "150000 100000": microseconds of each period
 *     version 1    cpu.cfs_quota_us     150000, -1 without a limit
 *                  cpu.cfs_period_us    100000
 *
 * A group that has used its quota is throttled until the next period, so threads beyond
 * the quota do not help, and a thread may wait that long for another. */

#include "kernels/machine/quota.h"

#include "base/system/cgroup.h"

#include <math.h>
#include <stdio.h>

/* Reads up to two numbers from a file and returns their count. */
static int read_numbers(const char *folder, const char *name, double to[2])
{
    char path[8300];
    int count = 0;

    snprintf(path, sizeof path, "%s/%s", folder, name);
    FILE *file = fopen(path, "re");
    if (file) count = fscanf(file, "%lf %lf", &to[0], &to[1]);
    if (file) fclose(file);
    return count;
}

static void visit_group(void *context, const char *folder, bool unified)
{
    double *least = context, quota[2], period[2];

    if (unified) {
        if (read_numbers(folder, "cpu.max", quota) != 2) return; /* "max 100000" */
        period[0] = quota[1];
    } else if (read_numbers(folder, "cpu.cfs_quota_us", quota) != 1 ||
               read_numbers(folder, "cpu.cfs_period_us", period) != 1) {
        return;
    }
    if (quota[0] > 0 && period[0] > 0) *least = fmin(*least, quota[0] / period[0]);
}

double tally_quota_below(const char *root)
{
    double least = (double)INFINITY;

    tally_cgroup_each(root, "cpu", visit_group, &least);
    return least;
}

double tally_quota(void)
{
    return tally_quota_below("");
}

size_t tally_quota_units(double quota, size_t all)
{
    return quota < (double)all ? (size_t)ceil(quota) : all;
}
