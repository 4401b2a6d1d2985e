/* affinity.c — undoes the binding that an OpenMP runtime applies when it is loaded.
 *
 * oneDNN brings that runtime along.  It binds the initial thread to the first place, and Tally's
 * threads and child processes would inherit this one core. */

#include "kernels/machine/affinity.h"

#include "kernels/machine/openmp.h"

#include <sched.h>
#include <stdlib.h>

static const char *const variables[] = {"OMP_PLACES", "OMP_PROC_BIND",
                                        "GOMP_CPU_AFFINITY"};

enum { VARIABLES = sizeof variables / sizeof *variables };

bool tally_openmp_binds(void)
{
    for (int i = 0; i < VARIABLES; i++)
        if (getenv(variables[i])) return true;
    return false;
}

void tally_openmp_disable_binding(void)
{
    for (int i = 0; i < VARIABLES; i++)
        unsetenv(variables[i]);
}

void tally_affinity_restore(void)
{
    int (*count_cpus)(int place), cpus[CPU_SETSIZE];
    void (*list_cpus)(int place, int *cpus);
    cpu_set_t current, all;

    if (!tally_openmp_binds()) return;
    tally_openmp_look_up("omp_get_place_num_procs", &count_cpus);
    tally_openmp_look_up("omp_get_place_proc_ids", &list_cpus);
    if (!count_cpus || !list_cpus || count_cpus(0) == 0 ||
        sched_getaffinity(0, sizeof current, &current) != 0)
        return;
    CPU_ZERO(&all);
    for (int place = 0, n; (n = count_cpus(place)) > 0 && n <= CPU_SETSIZE; place++) {
        list_cpus(place, cpus);
        for (int i = 0; i < n; i++)
            CPU_SET((size_t)cpus[i], &all);
        if (place == 0 && !CPU_EQUAL(&all, &current)) return;
    }
    sched_setaffinity(0, sizeof all, &all);
}
