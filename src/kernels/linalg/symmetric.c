/* symmetric.c — eigenvalues and factors of small symmetric matrices, by LAPACK.
 *
 * LAPACK stores columns: what it calls the upper triangle is our lower one, and an
 * eigenvector, a column to it, is a row to us.  Nothing is ever turned. */

#include "kernels/linalg/symmetric.h"

#include <lapacke.h>

#include <assert.h>
#include <limits.h>

/* What LAPACKE answers: below 0 the argument of that number holds NaN, or memory for
 * work ran out. */
static tally_status explain(lapack_int answer, const char *what)
{
    if (answer == LAPACK_WORK_MEMORY_ERROR)
        return TALLY_FAIL(MEMORY, "no memory to compute the %s", what);
    return TALLY_FAIL(DIVERGED, "a matrix has non-finite values: cannot compute its %s",
                      what);
}

tally_status tally_tridiagonal(size_t n, double *diagonal, double *off_diagonal,
                               double *vectors)
{
    assert(n > 0 && n <= INT_MAX);
    lapack_int size = (lapack_int)n;
    lapack_int answer = LAPACKE_dstevd(LAPACK_COL_MAJOR, 'V', size, diagonal,
                                       off_diagonal, vectors, size);

    return answer == 0 ? TALLY_OK : explain(answer, "eigenvalues");
}

tally_status tally_cholesky(size_t n, double *a, bool *definite)
{
    assert(n > 0 && n <= INT_MAX);
    lapack_int size = (lapack_int)n;
    lapack_int answer = LAPACKE_dpotrf(LAPACK_COL_MAJOR, 'U', size, a, size);

    *definite = answer == 0;
    return answer >= 0 ? TALLY_OK : explain(answer, "Cholesky factor");
}

void tally_solve_lower(size_t n, const double *l, bool transposed, double *b)
{
    lapack_int size = (lapack_int)n;

    LAPACKE_dtrtrs_work(LAPACK_COL_MAJOR, 'U', transposed ? 'N' : 'T', 'N', size, 1, l,
                        size, b, size);
}
