/* symmetric.c — small symmetric matrices, against closed forms. */

#include "kernels/linalg/symmetric.h"

#include <criterion/criterion.h>

#include <math.h>

/* The second difference of n points: 2 - 2 cos(k pi / (n + 1)). */
Test(symmetric, eigenvalues_of_a_second_difference)
{
    enum { N = 7 };

    double diagonal[N], beside[N - 1], v[N][N];

    for (int i = 0; i < N; i++)
        diagonal[i] = 2;
    for (int i = 0; i < N - 1; i++)
        beside[i] = -1;
    cr_assert_eq(tally_tridiagonal(N, diagonal, beside, &v[0][0]), TALLY_OK);
    for (int k = 0; k < N; k++) {
        cr_assert_float_eq(diagonal[k], 2 - 2 * cos((k + 1) * M_PI / (N + 1)), 1e-14);
        for (int i = 1; i < N - 1; i++) /* row k is its eigenvector */
            cr_assert_float_eq(2 * v[k][i] - v[k][i - 1] - v[k][i + 1],
                               diagonal[k] * v[k][i], 1e-14);
    }
}

Test(symmetric, factor_solves)
{
    double a[3][3] =
        {
            {4,  99, 99},
            {2,  5,  99},
            {-2, 1,  6 }
    }, /* 99: never read */
        b[3] = {4 + 2 - 2, 2 + 5 + 1, -2 + 1 + 6};
    bool definite;

    cr_assert_eq(tally_cholesky(3, &a[0][0], &definite), TALLY_OK);
    cr_assert(definite);
    cr_assert_eq(a[0][0], 2);
    cr_assert_eq(a[0][1], 99);
    cr_assert_float_eq(a[1][0], 1, 1e-15);
    tally_solve_lower(3, &a[0][0], false, b);
    tally_solve_lower(3, &a[0][0], true, b);
    for (int i = 0; i < 3; i++)
        cr_assert_float_eq(b[i], 1, 1e-14);
}

Test(symmetric, reports_an_indefinite_matrix)
{
    double a[] = {1, 0, 2, 1}, lost[] = {NAN, 0, 0, 1}, beside[1] = {0}, v[4];
    bool definite;

    cr_assert_eq(tally_cholesky(2, a, &definite), TALLY_OK);
    cr_assert_not(definite);
    cr_assert_eq(tally_cholesky(2, lost, &definite), TALLY_DIVERGED);
    cr_assert_eq(tally_tridiagonal(2, lost, beside, v), TALLY_DIVERGED);
}
