/* blas_threads.c — keeps OpenBLAS to one thread while Tally calls it, and no longer.
 *
 * A program may use the same OpenBLAS.  A build on OpenMP takes the thread count of the calling
 * thread.  A build on pthreads has one count for the process, so the first of Tally's concurrent
 * calls lowers it, and the last one puts it back. */

#include "kernels/gemm/blas_threads.h"

#include "kernels/machine/openmp.h"

#include <cblas.h>

#include <pthread.h>
#include <stdatomic.h>

static struct {
    atomic_bool is_disabled;
    atomic_uint changes; /* odd while the count is lowered */
    pthread_mutex_t lock;
    int calls, program_threads;
} pool = {.lock = PTHREAD_MUTEX_INITIALIZER};

void blas_threads_disable(void)
{
    pool.is_disabled = true;
}

/* Takes no lock, since it holds for every call of the program `tally`. */
static bool has_one_thread_anyway(void)
{
    const unsigned changes = pool.changes;

    return changes % 2 == 0 && openblas_get_num_threads() == 1 &&
           pool.changes == changes;
}

blas_call blas_call_begin(void)
{
    if (openblas_get_parallel() == OPENBLAS_OPENMP)
        return (blas_call){.openmp_threads = tally_openmp_threads(1)};
    if (!pool.is_disabled || has_one_thread_anyway()) return (blas_call){0};
    pthread_mutex_lock(&pool.lock);
    if (pool.calls++ == 0) {
        pool.changes++;
        pool.program_threads = openblas_get_num_threads();
        openblas_set_num_threads(1);
    }
    pthread_mutex_unlock(&pool.lock);
    return (blas_call){.is_counted = true};
}

void blas_call_end(const blas_call *call)
{
    tally_openmp_threads(call->openmp_threads);
    if (!call->is_counted) return;
    pthread_mutex_lock(&pool.lock);
    if (--pool.calls == 0) {
        if (openblas_get_num_threads() == 1) /* else the program has just set it */
            openblas_set_num_threads(pool.program_threads);
        pool.changes++;
    }
    pthread_mutex_unlock(&pool.lock);
}
