/* placement.h — how many ranks and threads suit a host, and on which cores: `tally launch -n auto`. */

#ifndef TALLY_KERNELS_MACHINE_PLACEMENT_H
#define TALLY_KERNELS_MACHINE_PLACEMENT_H

#include "tally/status.h"

#include <hwloc.h>

typedef struct tally_placement {
    size_t ranks, threads;
    const char *domain; /* what a rank has of its own, such as "NUMA node"; or NULL */
    bool
        is_limited; /* by a CPU quota: other containers share the cores, so no rank is bound */
    size_t slow_cores; /* efficiency cores that are left out */
} tally_placement;

/* The plan for the CPUs `allowed` and a quota (quota.h).  Unless it is NULL, own <- the CPUs of
 * `rank`: one hardware thread of each of its cores.  Returns TALLY_MEMORY. */
tally_status tally_placement_plan(hwloc_topology_t topology,
                                  hwloc_const_cpuset_t allowed, double quota,
                                  size_t rank, hwloc_cpuset_t own,
                                  tally_placement *plan);

/* The plan for this process's CPUs.  If it has `ranks` ranks, binds the process as `rank`. */
tally_status tally_placement_take(size_t rank, size_t ranks, tally_placement *plan);

#endif
