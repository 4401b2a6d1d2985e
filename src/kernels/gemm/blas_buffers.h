/* blas_buffers.h — OpenBLAS's buffers under ulimit -v or -d. */

#ifndef TALLY_KERNELS_GEMM_BLAS_BUFFERS_H
#define TALLY_KERNELS_GEMM_BLAS_BUFFERS_H

#include "tally/status.h"

#include <stddef.h>

/* The most threads whose buffers take a quarter of the limit; at least 1. */
size_t blas_buffers_max_threads(void);

/* Under a limit, has OpenBLAS allocate the buffers of so many threads now.  Returns
 * TALLY_MEMORY if they do not fit.  Local; any thread may call. */
tally_status blas_buffers_reserve(size_t threads);

#endif
