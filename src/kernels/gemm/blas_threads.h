/* blas_threads.h — keeps OpenBLAS to one thread while Tally calls it, and no longer. */

#ifndef TALLY_KERNELS_GEMM_BLAS_THREADS_H
#define TALLY_KERNELS_GEMM_BLAS_THREADS_H

/* From now on Tally's calls do without OpenBLAS's own threads, which would spin against ours. */
void blas_threads_disable(void);

/* What a call of OpenBLAS has changed. */
typedef struct blas_call {
    int openmp_threads; /* to put back; 0: nothing */
    bool is_counted;
} blas_call;

blas_call blas_call_begin(void);
void blas_call_end(const blas_call *call);

/* The rest of the block calls BLAS or LAPACK.  Any thread may; blocks may nest. */
#define SCOPED_BLAS_CALL                                                               \
    __attribute__((cleanup(blas_call_end), unused)) const blas_call blas_call_ =       \
        blas_call_begin()

#endif
