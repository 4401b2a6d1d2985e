/* The plans of `tally launch -n auto` on hwloc's synthetic topologies. */

#include "kernels/machine/placement.h"

#include "support/expect.h"

#include <math.h>

#define TWO_SOCKETS "package:2 [numa] l3:1 core:16 pu:2"
#define EPYC        "package:1 [numa] l3:8 core:8 pu:2"

typedef struct host {
    const char *topology;
    const char *allowed, *atoms; /* lists of CPUs; NULL: all, and none */
    double quota;                /* 0: none */
    const char *low_power;       /* a list of CPUs besides the atoms, or NULL */
} host;

/* last: the CPUs of the last rank; NULL: ranks are not bound. */
static void expect_plan(host h, size_t ranks, size_t threads, const char *last)
{
    hwloc_bitmap_t cpus = hwloc_bitmap_alloc(), own = hwloc_bitmap_alloc();
    hwloc_topology_t topology;
    tally_placement plan;
    char list[512];

    cr_assert(hwloc_topology_init(&topology) == 0 &&
              hwloc_topology_set_synthetic(topology, h.topology) == 0 &&
              hwloc_topology_load(topology) == 0);
    if (h.atoms) {
        hwloc_bitmap_list_sscanf(cpus, h.atoms);
        cr_assert(hwloc_cpukinds_register(
                      topology, cpus, 0, 1,
                      &(struct hwloc_info_s){"CoreType", "IntelAtom"}, 0) == 0);
        hwloc_bitmap_andnot(cpus, hwloc_topology_get_allowed_cpuset(topology), cpus);
        if (h.low_power) {
            hwloc_bitmap_list_sscanf(own, h.low_power);
            cr_assert(hwloc_cpukinds_register(
                          topology, own, 0, 1,
                          &(struct hwloc_info_s){"CoreType", "IntelLowPower"}, 0) == 0);
            hwloc_bitmap_andnot(cpus, cpus, own);
        }
        cr_assert(hwloc_cpukinds_register(
                      topology, cpus, 1, 1,
                      &(struct hwloc_info_s){"CoreType", "IntelCore"}, 0) == 0);
    }
    hwloc_bitmap_copy(cpus, hwloc_topology_get_allowed_cpuset(topology));
    if (h.allowed) hwloc_bitmap_list_sscanf(cpus, h.allowed);
    expect_ok(tally_placement_plan(topology, cpus, h.quota > 0 ? h.quota : HUGE_VAL,
                                   ranks - 1, own, &plan));
    hwloc_bitmap_list_snprintf(list, sizeof list, own);
    cr_expect(plan.ranks == ranks && plan.threads == threads,
              "%s: %zu ranks of %zu threads", h.topology, plan.ranks, plan.threads);
    cr_expect(eq(int, plan.is_limited, last == NULL), "%s", h.topology);
    if (last) cr_expect(eq(str, list, (char *)last), "%s", h.topology);
    hwloc_bitmap_free(cpus);
    hwloc_bitmap_free(own);
    hwloc_topology_destroy(topology);
}

Test(placement, a_socket_is_a_rank_on_physical_cores)
{
    expect_plan((host){TWO_SOCKETS}, 2, 16,
                "32,34,36,38,40,42,44,46,48,50,52,54,56,58,60,62");
    expect_plan((host){"package:1 [numa] core:4 pu:1"}, 1, 4, "0-3");
}

Test(placement, large_caches_are_ranks_and_small_ones_are_not)
{
    expect_plan((host){EPYC}, 8, 8, "112,114,116,118,120,122,124,126");
    expect_plan((host){"package:2 [numa] l3:4 core:2 pu:1"}, 2, 8, "8-15");
}

Test(placement, nodes_within_a_cache_are_ranks_and_a_second_memory_is_none)
{
    expect_plan((host){"package:1 l3:1 group:2 [numa] core:6 pu:1"}, 2, 6, "6-11");
    expect_plan((host){"package:2 [numa] [numa] core:4 pu:1"}, 2, 4, "4-7");
}

Test(placement, efficiency_cores_are_used_only_if_they_are_the_majority)
{
    const char *laptop = "package:1 [numa] l3:1 core:10 pu:2";

    expect_plan((host){laptop, "0-12,14,16,18", "12-19"}, 1, 6, "0,2,4,6,8,10");
    expect_plan((host){laptop, "0-4,6,8,10,12,14,16,18", "4-19"}, 1, 10,
                "0,2,4,6,8,10,12,14,16,18");
}

Test(placement, a_cpuset_is_used_whole)
{
    expect_plan((host){TWO_SOCKETS, "26-37"}, 2, 3, "32,34,36");
    expect_plan((host){TWO_SOCKETS, "24-37"}, 1, 7, "24,26,28,30,32,34,36");
    expect_plan((host){TWO_SOCKETS, "0-7,33"}, 1, 5, "0,2,4,6,33");
    expect_plan((host){"package:2 [numa] l3:2 core:8 pu:1", "2-15,18-31"}, 2, 14,
                "18-31");
    expect_plan((host){"package:2 [numa] l3:2 core:8 pu:1", "0-23"}, 3, 8, "16-23");
    expect_plan((host){"package:1 [numa] core:384 pu:1"}, 2, 192, "0-383");
    expect_plan((host){TWO_SOCKETS, "5"}, 1, 1, "5");
}

Test(placement, a_quota_limits_the_threads_and_binds_nothing)
{
    expect_plan((host){TWO_SOCKETS, .quota = 3.5}, 1, 4, NULL);
    expect_plan((host){EPYC, .quota = 20}, 1, 20, NULL);
}

Test(placement, low_power_cores_are_the_slowest)
{
    expect_plan(
        (host){"package:1 [numa] core:16 pu:1", .atoms = "6-13", .low_power = "14-15"},
        1, 14, "0-13");
}
