/* blas_threads.c — OpenBLAS has one thread inside Tally's calls, and the program's outside. */

#include "kernels/gemm/blas_threads.h"

#include "kernels/gemm/gemm.h"
#include "kernels/linalg/symmetric.h"

#include <cblas.h>
#include <criterion/criterion.h>

static void set_program_threads(void)
{
    if (openblas_get_parallel() != OPENBLAS_THREAD)
        cr_skip_test("needs a build of OpenBLAS on pthreads");
    openblas_set_num_threads(3);
    tally_gemm_threads(2);
}

Test(blas_threads, return_after_the_last_call)
{
    set_program_threads();
    cr_assert_eq(openblas_get_num_threads(), 3);
    const blas_call first = blas_call_begin(), second = blas_call_begin();

    blas_call_end(&first);
    cr_assert_eq(openblas_get_num_threads(), 1);
    blas_call_end(&second);
    cr_assert_eq(openblas_get_num_threads(), 3);
}

Test(blas_threads, outlast_blas_and_lapack)
{
    const tally_real two = 2;
    tally_real product = 0;
    double square = 9;
    bool is_definite;

    set_program_threads();
    const tally_gemm g =
        tally_gemm_of(TALLY_NN, (tally_product){1, 1, 1}, &two, &two, &product);

    cr_assert(tally_gemm_by(TALLY_BLAS, &g));
    cr_assert_eq(tally_cholesky(1, &square, &is_definite), TALLY_OK);
    cr_assert(product == 4 && square == 3);
    cr_assert_eq(openblas_get_num_threads(), 3);
}
