/* placement.c — how many ranks and threads suit a host, and on which cores.
 *
 *     one hardware thread of each core that the process may use
 *     without efficiency cores, unless their number makes up for their speed
 *     a rank for each NUMA node, or for each last-level cache if a node has several large ones
 *     as many threads in each rank
 *
 * Threads and ranks take equal shares of a step, so the slowest sets the pace; both choices
 * maximize the number of cores times that pace.  A rank is bound before it allocates, so the
 * memory that it touches first lies on its own node. */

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
            return strcmp(infos[i].value, "IntelAtom") == 0 ? 0.5 : 1;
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

/* The next domain with at least so many of the cores.  A second NUMA node of the same cores,
 * such as high-bandwidth memory, is none. */
static hwloc_obj_t next_domain(hwloc_topology_t topology, hwloc_obj_type_t type,
                               hwloc_const_cpuset_t cpus, size_t cores,
                               hwloc_obj_t domain)
{
    while ((domain = hwloc_get_next_obj_by_type(topology, type, domain))) {
        hwloc_obj_t earlier = domain->prev_cousin;

        while (earlier && !hwloc_bitmap_intersects(earlier->cpuset, domain->cpuset))
            earlier = earlier->prev_cousin;
        if (!earlier && count_common(domain->cpuset, cpus) >= cores) return domain;
    }
    return NULL;
}

/* The ranks and threads that use the most cores; fewer ranks if that is a tie. */
static tally_placement fill_domains(hwloc_topology_t topology, hwloc_obj_type_t type,
                                    hwloc_const_cpuset_t cpus)
{
    tally_placement best = {0};

    for (hwloc_obj_t d = NULL; (d = next_domain(topology, type, cpus, 1, d));) {
        tally_placement plan = {.threads = count_common(d->cpuset, cpus)};

        for (hwloc_obj_t other = NULL;
             (other = next_domain(topology, type, cpus, plan.threads, other));)
            plan.ranks++;
        const size_t used = plan.ranks * plan.threads;

        if (used > best.ranks * best.threads ||
            (used == best.ranks * best.threads && plan.ranks < best.ranks))
            best = plan;
    }
    return best;
}

static void select_own(hwloc_topology_t topology, hwloc_obj_type_t type,
                       hwloc_const_cpuset_t cpus, size_t threads, size_t rank,
                       hwloc_cpuset_t own)
{
    hwloc_obj_t domain = next_domain(topology, type, cpus, threads, NULL);

    for (; domain && rank > 0; rank--)
        domain = next_domain(topology, type, cpus, threads, domain);
    hwloc_bitmap_zero(own);
    if (domain) hwloc_bitmap_and(own, cpus, domain->cpuset);
    while ((size_t)hwloc_bitmap_weight(own) > threads)
        hwloc_bitmap_clr(own, (unsigned)hwloc_bitmap_last(own));
}

tally_status tally_placement_plan(hwloc_topology_t topology,
                                  hwloc_const_cpuset_t allowed, double quota,
                                  size_t rank, hwloc_cpuset_t own,
                                  tally_placement *plan)
{
    SCOPED_CPUS cpus = hwloc_bitmap_dup(allowed);
    size_t slow_cores = 0;

    if (!cpus) return TALLY_FAIL(MEMORY, "no memory for a set of CPUs");
    keep_one_per_core(topology, cpus);
    TALLY_TRY(drop_slow_cores(topology, cpus, &slow_cores));
    const tally_placement by_node = fill_domains(topology, HWLOC_OBJ_NUMANODE, cpus);
    const tally_placement by_cache = fill_domains(topology, HWLOC_OBJ_L3CACHE, cpus);
    const bool uses_caches =
        by_cache.ranks > by_node.ranks && by_cache.threads >= MIN_CACHE_CORES;

    *plan = uses_caches ? by_cache : by_node;
    if (plan->ranks == 0) *plan = (tally_placement){1, 1};
    const size_t cores = plan->ranks * plan->threads,
                 paid = tally_quota_units(quota, cores);

    if (own)
        select_own(topology, uses_caches ? HWLOC_OBJ_L3CACHE : HWLOC_OBJ_NUMANODE, cpus,
                   plan->threads, rank, own);
    plan->domain = uses_caches ? "L3 cache" : "NUMA node";
    plan->slow_cores = slow_cores;
    plan->binds = paid == cores;
    plan->ranks = tally_divide_up(paid, plan->threads);
    plan->threads = tally_min(paid / plan->ranks, TALLY_TEAM_MOST);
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
    if (!plan->binds || plan->ranks != ranks) return TALLY_OK;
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
