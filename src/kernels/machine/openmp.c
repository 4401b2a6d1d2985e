/* openmp.c — the threads that OpenMP gives to libraries which we call.
 *
 * oneDNN and one build of OpenBLAS take their threads from OpenMP, which counts them for
 * each calling thread apart, and starts with one a processor.  Its runtime is the one
 * that those libraries bring, if any: it is looked up, not linked. */

#include "kernels/machine/openmp.h"

#include <dlfcn.h>
#include <pthread.h>
#include <string.h>

static int (*count)(void); /* NULL: there is no OpenMP */
static void (*set)(int threads);
static pthread_once_t once = PTHREAD_ONCE_INIT;

/* POSIX promises that a function's address fits, C does not. */
static void look_up(const char *name, void *function)
{
    void *found = dlsym(RTLD_DEFAULT, name);

    memcpy(function, &found, sizeof found);
}

static void find_runtime(void)
{
    look_up("omp_set_num_threads", &set);
    if (set) look_up("omp_get_max_threads", &count);
}

int tally_openmp_threads(int threads)
{
    pthread_once(&once, find_runtime);
    if (!count || threads == 0) return 0;
    int before = count();
    if (before != threads) set(threads);
    return before;
}
