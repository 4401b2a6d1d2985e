/* topology.h — the machine, as far as it decides how many threads a rank uses.
 *
 * The machine is looked at once, at the first call; any thread may call. */

#ifndef TALLY_NUM_TOPOLOGY_H
#define TALLY_NUM_TOPOLOGY_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

/* Processing units (hardware threads) that this process may run on: the binding that
 * mpirun, taskset or a container gave it is respected.  At least 1. */
size_t tally_topology_units(void);

/* Cores of the machine that the container allows, bound or not.  At least 1. */
size_t tally_topology_cores(void);

/* A set of processing units by the system's numbers: unit i is bit i % 64 of word
 * i / 64. */
enum { TALLY_UNITS_WORDS = 16 };

typedef struct tally_units {
    uint64_t words[TALLY_UNITS_WORDS];
} tally_units;

size_t tally_units_count(const tally_units *s);

/* "0-3,8" into text, always terminated, cut where it does not fit; "" of an empty set.
 */
void tally_units_print(const tally_units *s, char *text, size_t most);

/* Where this process may run, and what could be had. */
typedef struct tally_cpu_place {
    uint64_t machine;           /* equal for all processes of one running kernel */
    tally_units bound, allowed; /* by mpirun or taskset; by the container */
    double quota;               /* processors whose time may be used (quota.h) */
} tally_cpu_place;

/* False, and a place on a machine of no units, when it cannot be told or there are more
 * than 1024. */
bool tally_topology_place(tally_cpu_place *place);

/* Which of the machine's NUMA domains, by the system's numbers, a set has units in;
 * none where hwloc knows of none. */
tally_units tally_topology_numa(const tally_units *s);

/* Writes one line such as "2 cores, Intel Xeon Platinum 8168, 24 GiB" into text, always
 * terminated; false when it was cut short. */
bool tally_topology_describe(char *text, size_t most);

/* Threads that a rank should use when `ranks_on_node` ranks share the machine:
 * OPENBLAS_NUM_THREADS, else OMP_NUM_THREADS, else tally_topology_cpus. */
size_t tally_topology_threads(int ranks_on_node);

/* This process's share of the physical cores: of those it may run on, and of the
 * quota.  At least 1, and at most what tally_topology_share_with has found. */
size_t tally_topology_cpus(int ranks_on_node);

/* The same before MPI has started, for one of the ranks that share the CPUs of a daemon. */
size_t tally_topology_share_of(pid_t daemon, size_t ranks);

/* A quota (quota.h), limited to the CPUs that Slurm has allocated on this host. */
double tally_topology_allocated(double quota);

/* Whether the machine's cores are known, and neither a binding nor the quota withholds any. */
bool tally_topology_has_all_cores(void);

/* Limits tally_topology_cpus, for the rest of the process, to its share in a job whose
 * processes, this one included, are at these places. */
void tally_topology_share_with(const tally_cpu_place *all, int count,
                               int ranks_on_node);

/* A rank's share on any machine: `units` that it may run on, of `all_units`; ranks is 0
 * if unknown. */
size_t tally_topology_share(size_t units, size_t all_units, double quota, int ranks);

/* The CPUs of `mine`, each divided among those of `all` that may run on it; SIZE_MAX if
 * `mine` is unknown.  At least 1. */
size_t tally_topology_divide(const tally_cpu_place *mine, const tally_cpu_place *all,
                             int count);

#endif
