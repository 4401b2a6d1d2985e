/* symmetric.h — small symmetric matrices: eigenvalues, Cholesky factors and
 * inverses.  All by LAPACK, in double whatever tally_real is. */

#ifndef TALLY_KERNELS_LINALG_SYMMETRIC_H
#define TALLY_KERNELS_LINALG_SYMMETRIC_H

#include "tally/status.h"

/* Eigenvalues and eigenvectors of a symmetric tridiagonal matrix.
 *
 * diagonal      n values; becomes the eigenvalues, ascending
 * off_diagonal  n - 1 values; destroyed
 * vectors       n x n values: row i becomes the unit eigenvector of eigenvalue i
 *
 * Returns TALLY_DIVERGED if a value is not finite.  Local. */
tally_status tally_tridiagonal(size_t n, double *diagonal, double *off_diagonal,
                               double *vectors);

/* Replaces a (n x n) by its unit eigenvectors, as rows; values <- the eigenvalues,
 * ascending.  Returns TALLY_DIVERGED if a value is not finite.  Local. */
tally_status tally_eigenpairs(size_t n, double *a, double *values);

/* Replaces the lower triangle of a (n x n, row by row) by that of L, a = L L^T, and
 * leaves the rest.  *definite: a is positive definite; if not, a is destroyed.  Returns
 * TALLY_DIVERGED when a value is not finite.  Local. */
tally_status tally_cholesky(size_t n, double *a, bool *definite);

/* Solves L x = b in place, or L^T x = b when transposed; both in turn solve a x = b.  l
 * is the result of tally_cholesky.  Local. */
void tally_solve_lower(size_t n, const double *l, bool transposed, double *b);

/* Replaces l, the result of tally_cholesky, by the whole inverse of a.  Local. */
void tally_invert_factored(size_t n, double *l);

/* For the lower triangle of an n x n tile whose rows are `stride` apart.  The first replaces
 * a = L L^T by L^-1, and returns whether a is finite and positive definite.  The second replaces
 * m by m^T m.  Local. */
bool tally_tile_inverse_factor(size_t n, size_t stride, double *a);
void tally_tile_gram(size_t n, size_t stride, double *m);

#endif
