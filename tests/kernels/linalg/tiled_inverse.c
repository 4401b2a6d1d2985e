/* tiled_inverse.c — the inverse by tiles, against LAPACK's. */

#include "kernels/linalg/tiled_inverse.h"

#include "kernels/gemm/gemm.h"
#include "kernels/linalg/symmetric.h"

#include <criterion/criterion.h>

#include <math.h>

enum { MAX_ORDER = 677 };

static double serial[MAX_ORDER * MAX_ORDER], threaded[MAX_ORDER * MAX_ORDER],
    expected[MAX_ORDER * MAX_ORDER];

/* A damped kernel matrix.  Its upper triangle must not be read. */
static double *fill(size_t n, double *a)
{
    for (size_t i = 0; i < n; i++)
        for (size_t j = 0; j < n; j++)
            a[i * n + j] =
                j > i ? (double)NAN
                      : 100 * exp(-fabs(sin((double)i) - sin((double)j))) + (i == j);
    return a;
}

Test(tiled_inverse, agrees_with_lapack_and_has_the_same_bits_on_any_threads)
{
    const size_t orders[] = {1, 192, 193, 384, MAX_ORDER};

    for (size_t k = 0; k < sizeof orders / sizeof *orders; k++) {
        const size_t n = orders[k];
        size_t wrong = 0;
        bool definite;

        tally_gemm_threads(1);
        cr_assert_eq(tally_cholesky(n, fill(n, expected), &definite), TALLY_OK);
        tally_invert_factored(n, expected);
        cr_assert(tally_tiled_inverse(n, fill(n, serial)));
        tally_gemm_threads(5);
        cr_assert(tally_tiled_inverse(n, fill(n, threaded)));
        for (size_t i = 0; i < n * n; i++)
            wrong += serial[i] != threaded[i] || fabs(serial[i] - expected[i]) > 1e-11;
        cr_expect_eq(wrong, 0, "order %zu", n);
    }
}

Test(tiled_inverse, refuses_an_indefinite_or_non_finite_matrix)
{
    const double values[] = {-1e6, (double)NAN, (double)INFINITY};
    const size_t n = 200, places[] = {0, 195 * n + 3, n * n - 1};

    tally_gemm_threads(2);
    for (size_t v = 0; v < 3; v++)
        for (size_t p = 0; p < 3; p++) {
            fill(n, serial)[places[p]] = values[v];
            cr_expect_not(tally_tiled_inverse(n, serial), "%g at %zu", values[v],
                          places[p]);
        }
}
