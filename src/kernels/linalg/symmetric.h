/* symmetric.h — small symmetric matrices: eigenvalues of tridiagonal ones, Cholesky
 * factors.  All by LAPACK, in double whatever tally_real is. */

#ifndef TALLY_KERNELS_LINALG_SYMMETRIC_H
#define TALLY_KERNELS_LINALG_SYMMETRIC_H

#include "tally/status.h"

/* Eigenvalues of a tridiagonal matrix, and where their eigenvectors point.
 *
 * diagonal  n values; then the eigenvalues, ascending
 * beside    n - 1 values next to the diagonal; lost
 * vectors   n x n values: row i becomes the eigenvector of eigenvalue i, of length 1
 *
 * Returns TALLY_DIVERGED when a value is not finite.  Local. */
tally_status tally_tridiagonal(size_t n, double *diagonal, double *off_diagonal,
                               double *vectors);

/* Replaces the lower triangle of a (n x n, row by row) by that of L, a = L L^T, and
 * leaves the rest.  `definite` says whether a had such a factor; if not, a is lost.
 * Returns TALLY_DIVERGED when a value is not finite.  Local. */
tally_status tally_cholesky(size_t n, double *a, bool *definite);

/* Solves L x = b in place, or L^T x = b when turned: one after the other they solve
 * a x = b.  l is what tally_cholesky left.  Local. */
void tally_solve_lower(size_t n, const double *l, bool transposed, double *b);

#endif
