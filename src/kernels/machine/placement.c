/* placement.c — how many ranks and threads suit a host, and on which cores.
 *
 *     one hardware thread of each core that the process may use
 *     without efficiency cores, unless their number makes up for their speed
 *     a rank for each NUMA node, or for each last-level cache if a node has several large ones
 *     one rank for all cores if these domains are unequal, or under a CPU quota
 *
 * Threads and ranks take equal shares of a step, so the slowest sets the pace.  A rank is bound
 * before it allocates, so the memory that it touches first lies on its own node. */

#include "kernels/machine/placement.h"

#include "base/scalar.h"
#include "kernels/machine/quota.h"
#include "kernels/machine/team.h"
#include "kernels/machine/topology.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

enum {
    MIN_CACHE_CORES = 4
}; /* smaller caches are not worth a copy of the model each */

static void free_cpus(hwloc_bitmap_t *cpus)
{
    hwloc_bitmap_free(*cpus);
}

#define SCOPED_CPUS __attribute__((cleanup(free_cpus))) hwloc_bitmap_t

static size_t count_common(hwloc_const_cpuset_t a, hwloc_const_cpuset_t b)
{
    size_t count = 0;

    for (int i = hwloc_bitmap_first(a); i >= 0; i = hwloc_bitmap_next(a, i))
        count += hwloc_bitmap_isset(b, (unsigned)i) != 0;
    return count;
}

/* ---- cores ---- */

static void keep_one_per_core(hwloc_topology_t topology, hwloc_cpuset_t cpus)
{
    for (hwloc_obj_t core = NULL;
         (core = hwloc_get_next_obj_by_type(topology, HWLOC_OBJ_CORE, core));) {
        bool is_taken = false;

        for (int i = hwloc_bitmap_first(core->cpuset); i >= 0;
             i = hwloc_bitmap_next(core->cpuset, i)) {
            if (is_taken) hwloc_bitmap_clr(cpus, (unsigned)i);
            is_taken |= hwloc_bitmap_isset(cpus, (unsigned)i) != 0;
        }
    }
}

/* Low-power cores are efficiency cores with a lower clock and no L3 cache. */
static double speed_of_type(const char *type)
{
    if (strcmp(type, "IntelLowPower") == 0) return 0.3;
    return strcmp(type, "IntelAtom") == 0 ? 0.5 : 1;
}

/* Relative to a performance core; 0 after the last kind.  Kinds that differ only in their
 * highest frequency count as alike. */
static double speed_of_kind(hwloc_topology_t topology, unsigned kind,
                            hwloc_cpuset_t cpus)
{
    struct hwloc_info_s *infos;
    unsigned count;
    double speed = 1;

    if (hwloc_cpukinds_get_info(topology, kind, cpus, NULL, &count, &infos, 0) != 0)
        return 0;
    for (unsigned i = 0; i < count; i++) {
        const double capacity = strtod(infos[i].value, NULL) / 1024;

        if (strcmp(infos[i].name, "CoreType") == 0)
            return speed_of_type(infos[i].value);
        if (strcmp(infos[i].name, "LinuxCapacity") == 0 && capacity > 0)
            speed = capacity;
    }
    return speed;
}

/* fast <- the CPUs that have at least this speed. */
static void select_fast(hwloc_topology_t topology, hwloc_const_cpuset_t cpus,
                        double min_speed, hwloc_cpuset_t scratch, hwloc_cpuset_t fast)
{
    double speed;

    hwloc_bitmap_copy(fast, cpus);
    for (unsigned kind = 0; (speed = speed_of_kind(topology, kind, scratch)) > 0;
         kind++)
        if (speed < min_speed) hwloc_bitmap_andnot(fast, fast, scratch);
}

static tally_status drop_slow_cores(hwloc_topology_t topology, hwloc_cpuset_t cpus,
                                    size_t *dropped)
{
    SCOPED_CPUS scratch = hwloc_bitmap_alloc();
    SCOPED_CPUS fast = hwloc_bitmap_alloc();
    double speed, best = 0, min_speed = 0;

    if (!scratch || !fast) return TALLY_FAIL(MEMORY, "no memory for a set of CPUs");
    for (unsigned kind = 0; (speed = speed_of_kind(topology, kind, scratch)) > 0;
         kind++) {
        select_fast(topology, cpus, speed, scratch, fast);
        const double rate = speed * hwloc_bitmap_weight(fast);

        if (rate < best || (rate <= best && speed < min_speed)) continue;
        best = rate;
        min_speed = speed;
    }
    select_fast(topology, cpus, min_speed, scratch, fast);
    *dropped = (size_t)(hwloc_bitmap_weight(cpus) - hwloc_bitmap_weight(fast));
    hwloc_bitmap_copy(cpus, fast);
    return TALLY_OK;
}

/* ---- domains ---- */

/* The next domain with any of the cores.  A second NUMA node of the same cores, such as
 * high-bandwidth memory, is none. */
static hwloc_obj_t next_domain(hwloc_topology_t topology, hwloc_obj_type_t type,
                               hwloc_const_cpuset_t cpus, hwloc_obj_t domain)
{
    while ((domain = hwloc_get_next_obj_by_type(topology, type, domain))) {
        hwloc_obj_t earlier = domain->prev_cousin;

        while (earlier && !hwloc_bitmap_intersects(earlier->cpuset, domain->cpuset))
            earlier = earlier->prev_cousin;
        if (!earlier && hwloc_bitmap_intersects(domain->cpuset, cpus)) return domain;
    }
    return NULL;
}

/* The number of domains if they divide the cores equally, else 0. */
static size_t count_equal_domains(hwloc_topology_t topology, hwloc_obj_type_t type,
                                  hwloc_const_cpuset_t cpus)
{
    size_t domains = 0, cores = 0;

    for (hwloc_obj_t d = NULL; (d = next_domain(topology, type, cpus, d)); domains++) {
        if (cores && cores != count_common(d->cpuset, cpus)) return 0;
        cores = count_common(d->cpuset, cpus);
    }
    return domains * cores == (size_t)hwloc_bitmap_weight(cpus) ? domains : 0;
}

static void select_own(hwloc_topology_t topology, hwloc_obj_type_t type,
                       hwloc_const_cpuset_t cpus, size_t rank, hwloc_cpuset_t own)
{
    hwloc_obj_t domain = next_domain(topology, type, cpus, NULL);

    for (; domain && rank > 0; rank--)
        domain = next_domain(topology, type, cpus, domain);
    hwloc_bitmap_zero(own);
    if (domain) hwloc_bitmap_and(own, cpus, domain->cpuset);
}

tally_status tally_placement_plan(hwloc_topology_t topology,
                                  hwloc_const_cpuset_t allowed, double quota,
                                  size_t rank, hwloc_cpuset_t own,
                                  tally_placement *plan)
{
    SCOPED_CPUS cpus = hwloc_bitmap_dup(allowed);

    if (!cpus) return TALLY_FAIL(MEMORY, "no memory for a set of CPUs");
    *plan = (tally_placement){0};
    keep_one_per_core(topology, cpus);
    TALLY_TRY(drop_slow_cores(topology, cpus, &plan->slow_cores));
    const size_t cores = tally_max((size_t)hwloc_bitmap_weight(cpus), 1);
    const size_t paid = tally_quota_units(quota, cores);
    const size_t nodes = count_equal_domains(topology, HWLOC_OBJ_NUMANODE, cpus);
    const size_t caches = count_equal_domains(topology, HWLOC_OBJ_L3CACHE, cpus);
    const bool uses_caches = caches > nodes && cores / caches >= MIN_CACHE_CORES;

    plan->is_limited = paid < cores;
    plan->ranks = uses_caches ? caches : nodes;
    if (plan->ranks && !plan->is_limited && cores / plan->ranks <= TALLY_TEAM_MOST) {
        plan->domain = uses_caches ? "L3 cache" : "NUMA node";
        if (own)
            select_own(topology, uses_caches ? HWLOC_OBJ_L3CACHE : HWLOC_OBJ_NUMANODE,
                       cpus, rank, own);
    } else {
        plan->ranks =
            paid > TALLY_TEAM_MOST ? tally_divide_up(paid, TALLY_TEAM_MOST) : 1;
        if (own) hwloc_bitmap_copy(own, cpus);
    }
    plan->threads = paid / plan->ranks;
    return TALLY_OK;
}

static tally_status take(hwloc_topology_t topology, size_t rank, size_t ranks,
                         tally_placement *plan)
{
    SCOPED_CPUS allowed = hwloc_bitmap_alloc();
    SCOPED_CPUS own = hwloc_bitmap_alloc();

    if (!allowed || !own) return TALLY_FAIL(MEMORY, "no memory for a set of CPUs");
    if (hwloc_topology_load(topology) != 0)
        return TALLY_FAIL(UNSUPPORTED,
                          "hwloc cannot describe this host; give -n a number");
    if (hwloc_get_cpubind(topology, allowed, HWLOC_CPUBIND_THREAD) != 0)
        hwloc_bitmap_fill(allowed);
    hwloc_bitmap_and(allowed, allowed, hwloc_topology_get_allowed_cpuset(topology));
    TALLY_TRY(tally_placement_plan(
        topology, allowed, tally_topology_allocated(tally_quota()), rank, own, plan));
    if (plan->is_limited || plan->ranks != ranks) return TALLY_OK;
    if (hwloc_set_cpubind(topology, own, HWLOC_CPUBIND_THREAD) != 0)
        return TALLY_FAIL(UNSUPPORTED,
                          "cannot bind a rank to its cores: %s; give -n a number",
                          strerror(errno));
    return TALLY_OK;
}

tally_status tally_placement_take(size_t rank, size_t ranks, tally_placement *plan)
{
    hwloc_topology_t topology;

    if (hwloc_topology_init(&topology) != 0)
        return TALLY_FAIL(MEMORY, "no memory for the topology");
    const tally_status status = take(topology, rank, ranks, plan);

    hwloc_topology_destroy(topology);
    return status;
}
