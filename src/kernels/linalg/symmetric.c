/* symmetric.c — eigenvalues and factors of small symmetric matrices, by LAPACK.
 *
 * LAPACK is column-major: its upper triangle is our lower one, and its eigenvector
 * columns are our rows.  Nothing needs to be transposed.
 *
 * The routines are those in OpenBLAS.  LAPACKE's wrappers would make every process load
 * four more libraries. */

#include "kernels/linalg/symmetric.h"

#include "kernels/gemm/blas_threads.h"

#include <lapack.h>

#include <assert.h>
#include <limits.h>
#include <math.h>
#include <stdlib.h>

static bool has_nan(const double *values, size_t count)
{
    for (size_t i = 0; i < count; i++)
        if (isnan(values[i])) return true;
    return false;
}

static bool lower_triangle_has_nan(const double *a, size_t n)
{
    for (size_t i = 0; i < n; i++)
        if (has_nan(a + i * n, i + 1)) return true;
    return false;
}

static tally_status not_finite(const char *what)
{
    return TALLY_FAIL(DIVERGED, "a matrix has non-finite values: cannot compute its %s",
                      what);
}

tally_status tally_tridiagonal(size_t n, double *diagonal, double *off_diagonal,
                               double *vectors)
{
    assert(n > 0 && n <= INT_MAX);
    if (has_nan(diagonal, n) || has_nan(off_diagonal, n - 1))
        return not_finite("eigenvalues");
    lapack_int size = (lapack_int)n, query = -1, integers, info;
    SCOPED_BLAS_CALL;
    double optimal;

    LAPACK_dstevd("V", &size, diagonal, off_diagonal, vectors, &size, &optimal, &query,
                  &integers, &query, &info);
    lapack_int reals = (lapack_int)optimal;
    double *work =
        malloc((size_t)reals * sizeof *work + (size_t)integers * sizeof integers);

    if (!work) return TALLY_FAIL(MEMORY, "no memory to compute the eigenvalues");
    LAPACK_dstevd("V", &size, diagonal, off_diagonal, vectors, &size, work, &reals,
                  (lapack_int *)(void *)(work + reals), &integers, &info);
    free(work);
    return info == 0 ? TALLY_OK : not_finite("eigenvalues");
}

tally_status tally_eigenpairs(size_t n, double *a, double *values)
{
    assert(n > 0 && n <= INT_MAX);
    if (lower_triangle_has_nan(a, n)) return not_finite("eigenvalues");
    lapack_int size = (lapack_int)n, query = -1, info;
    SCOPED_BLAS_CALL;
    double optimal;

    LAPACK_dsyev("V", "U", &size, a, &size, values, &optimal, &query, &info);
    lapack_int reals = (lapack_int)optimal;
    double *work = malloc((size_t)reals * sizeof *work);

    if (!work) return TALLY_FAIL(MEMORY, "no memory to compute the eigenvalues");
    LAPACK_dsyev("V", "U", &size, a, &size, values, work, &reals, &info);
    free(work);
    return info == 0 ? TALLY_OK : not_finite("eigenvalues");
}

tally_status tally_cholesky(size_t n, double *a, bool *definite)
{
    assert(n > 0 && n <= INT_MAX);
    lapack_int size = (lapack_int)n, info;
    SCOPED_BLAS_CALL;

    *definite = false;
    if (lower_triangle_has_nan(a, n)) return not_finite("Cholesky factor");
    LAPACK_dpotrf("U", &size, a, &size, &info);
    *definite = info == 0;
    return TALLY_OK;
}

void tally_solve_lower(size_t n, const double *l, bool transposed, double *b)
{
    lapack_int size = (lapack_int)n, one = 1, info;
    SCOPED_BLAS_CALL;

    LAPACK_dtrtrs("U", transposed ? "N" : "T", "N", &size, &one, l, &size, b, &size,
                  &info);
}

void tally_invert_factored(size_t n, double *l)
{
    lapack_int size = (lapack_int)n, info;
    SCOPED_BLAS_CALL;

    LAPACK_dpotri("U", &size, l, &size, &info);
    for (size_t i = 0; i < n; i++)
        for (size_t k = 0; k < i; k++)
            l[k * n + i] = l[i * n + k];
}

bool tally_tile_inverse_factor(size_t n, size_t stride, double *a)
{
    lapack_int size = (lapack_int)n, leading = (lapack_int)stride, info;
    SCOPED_BLAS_CALL;

    LAPACK_dpotrf("U", &size, a, &leading, &info);
    if (info != 0) return false;
    for (size_t i = 0; i < n; i++)
        if (!isfinite(a[i * stride + i])) return false;
    LAPACK_dtrtri("U", "N", &size, a, &leading, &info);
    return true;
}

void tally_tile_gram(size_t n, size_t stride, double *m)
{
    lapack_int size = (lapack_int)n, leading = (lapack_int)stride, info;
    SCOPED_BLAS_CALL;

    LAPACK_dlauum("U", &size, m, &leading, &info);
}
