/* openmp.c — sets the number of OpenMP threads for the libraries that Tally calls.
 *
 * oneDNN and one build of OpenBLAS use OpenMP, whose thread count is per calling thread
 * and defaults to one per CPU.  The OpenMP runtime is whichever those libraries load,
 * if any, so it is looked up with dlsym and not linked. */

#include "kernels/machine/openmp.h"

#include <dlfcn.h>
#include <string.h>

static int (*count)(void); /* NULL: there is no OpenMP */
static void (*set)(int threads);

/* POSIX guarantees that a function's address fits in void *; ISO C does not. */
void tally_openmp_look_up(const char *name, void *function)
{
    void *found = dlsym(RTLD_DEFAULT, name);

    memcpy(function, &found, sizeof found);
}

/* Runs when those libraries have just been bound: a second runtime that is loaded later,
 * such as PyTorch's, would be found first. */
__attribute__((constructor)) static void find_runtime(void)
{
    tally_openmp_look_up("omp_set_num_threads", &set);
    if (set) tally_openmp_look_up("omp_get_max_threads", &count);
}

int tally_openmp_threads(int threads)
{
    if (!count || threads == 0) return 0;
    int before = count();
    if (before != threads) set(threads);
    return before;
}
