/* blas_buffers.c — OpenBLAS's buffers under ulimit -v or -d.
 *
 * OpenBLAS maps a buffer for each concurrent multiplication, keeps it for later ones, and
 * retries forever if the mapping fails.  If the buffers are mapped before the model, a lack of
 * memory fails one of Tally's allocations instead, which is reported. */

#include "kernels/gemm/blas_buffers.h"

#include "base/digits.h"
#include "base/status.h"
#include "base/system/memory.h"
#include "base/text.h"
#include "kernels/gemm/blas_threads.h"
#include "kernels/gemm/onednn.h"

#include <math.h>
#include <pthread.h>
#include <sys/resource.h>

/* OpenBLAS has no header for these, and some of its builds do not export them. */
void *blas_memory_alloc(int position);
void blas_memory_free(void *buffer);
#pragma weak blas_memory_alloc
#pragma weak blas_memory_free

/* A buffer has at most 128 MiB and a page.  Every build of OpenBLAS can hold 50. */
enum { BUFFER_BYTES_MAX = 129 << 20, BUFFERS_MAX = 48 };

/* The reserved buffers, which belong to the whole process. */
static struct {
    pthread_mutex_t lock;
    size_t count;
} reserved = {.lock = PTHREAD_MUTEX_INITIALIZER};

size_t blas_buffers_max_threads(void)
{
    char flag;

    return (size_t)fmax(tally_memory_process_limit(&flag) / 4 / BUFFER_BYTES_MAX, 1);
}

static bool reserve(size_t count)
{
    void *buffers[BUFFERS_MAX];
    size_t held = 0;

    if (count <= reserved.count) return true;
    while (held < count &&
           (held < reserved.count || tally_memory_process_left() >= BUFFER_BYTES_MAX))
        buffers[held++] = blas_memory_alloc(0);
    for (size_t i = 0; i < held; i++)
        blas_memory_free(buffers[i]);
    reserved.count = held;
    return held == count;
}

/* oneDNN generates its kernels in the first multiplication, and aborts if memory runs out there. */
static void generate_onednn_kernels(void)
{
    enum { SIDE = 32 };

    const tally_real zeros[SIDE * SIDE] = {0};
    tally_real result[SIDE * SIDE];
    const tally_gemm g = tally_gemm_of(TALLY_NN, (tally_product){SIDE, SIDE, SIDE},
                                       zeros, zeros, result);

    if (tally_onednn_pays()) tally_onednn_sgemm(&g);
}

tally_status blas_buffers_reserve(size_t threads)
{
    char flag;
    const double allowed = tally_memory_process_limit(&flag);

    if (allowed >= (double)RLIM_INFINITY || !blas_memory_alloc || !blas_memory_free)
        return TALLY_OK;
    blas_threads_disable(); /* each would need a buffer too */
    pthread_mutex_lock(&reserved.lock);
    if (reserved.count == 0 && tally_memory_process_left() >= BUFFER_BYTES_MAX)
        generate_onednn_kernels();
    const bool fits = reserve(threads < BUFFERS_MAX ? threads : BUFFERS_MAX);

    pthread_mutex_unlock(&reserved.lock);
    if (fits) return TALLY_OK;
    return TALLY_FAIL_BECAUSE(
        MEMORY, NAMED_LIMIT,
        "OpenBLAS's buffers for %zu thread%s take up to %s GB, and ulimit -%c "
        "allows the whole process %s GB; raise the limit%s",
        threads, tally_text_plural(threads),
        TALLY_DIGITS(1e-9 * (double)threads * BUFFER_BYTES_MAX, 3), flag,
        TALLY_DIGITS(1e-9 * allowed, 3), threads > 1 ? ", or use fewer threads" : "");
}
