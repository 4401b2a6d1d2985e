/* quota.h — processor time that containers, services and batch systems allow. */

#ifndef TALLY_KERNELS_MACHINE_QUOTA_H
#define TALLY_KERNELS_MACHINE_QUOTA_H

#include <stddef.h>

/* Processors whose time this process and its neighbours in a control group may use
 * together, such as 1.5; INFINITY without a limit.  Local. */
double tally_quota(void);

/* The same of a system whose /proc and /sys are below root. */
double tally_quota_below(const char *root);

/* Processors of `all` that can be busy within a quota: the last one part of the time. */
size_t tally_quota_units(double quota, size_t all);

#endif
