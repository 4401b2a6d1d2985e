/* quota.h — the CPU quota that containers, services and batch systems set. */

#ifndef TALLY_KERNELS_MACHINE_QUOTA_H
#define TALLY_KERNELS_MACHINE_QUOTA_H

#include <stddef.h>

/* The quota of this process's control group in CPUs, such as 1.5; INFINITY without a
 * limit.  Local. */
double tally_quota(void);

/* The CPU quota for a system whose /proc and /sys are under root. */
double tally_quota_below(const char *root);

/* How many of `all` CPUs the quota can keep busy, rounded up. */
size_t tally_quota_units(double quota, size_t all);

#endif
