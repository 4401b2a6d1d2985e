/* Solvers of A x = b, on explicit matrices. */

#include "kernels/linalg/solver.h"

#include "support/arrays.h"
#include "support/expect.h"

#include <math.h>
#include <stdlib.h>

enum { N = 12 };

typedef struct matrix {
    double a[N][N];
    size_t asked;
} matrix;

static tally_status multiply(void *context, const tally_real *x, tally_real *y)
{
    matrix *m = context;

    m->asked++;
    for (size_t i = 0; i < N; i++) {
        double sum = 0;

        for (size_t j = 0; j < N; j++)
            sum += m->a[i][j] * (double)x[j];
        y[i] = (tally_real)sum;
    }
    return TALLY_OK;
}

/* 1 + shift on the diagonal, plus B^T B or B - B^T for a random B. */
static matrix draw(uint64_t seed, bool symmetric, double shift)
{
    tally_real *b = random_reals(seed, N * N);
    matrix m = {0};

    for (size_t i = 0; i < N; i++)
        for (size_t j = 0; j < N; j++) {
            for (size_t k = 0; k < N && symmetric; k++)
                m.a[i][j] += (double)b[k * N + i] * (double)b[k * N + j] / N;
            if (!symmetric) m.a[i][j] = (double)b[i * N + j] - (double)b[j * N + i];
            m.a[i][j] += i == j ? shift : 0;
        }
    free(b);
    return m;
}

static tally_linear system_of(matrix *m)
{
    return (tally_linear){.n = N,
                          .product = multiply,
                          .context = m,
                          .tolerance = 20 * REAL_EPSILON,
                          .most = 200};
}

/* |b - A x| / |b| */
static double error_of(matrix *m, const tally_real *b, const tally_real *x)
{
    double wrong = 0, all = 0;
    tally_real ax[N];

    multiply(m, x, ax);
    for (size_t i = 0; i < N; i++) {
        wrong += pow((double)b[i] - (double)ax[i], 2);
        all += pow((double)b[i], 2);
    }
    return sqrt(wrong / all);
}

Test(linear, cg_solves_in_as_many_products_as_unknowns)
{
    matrix m = draw(1, true, 1);
    tally_linear l = system_of(&m);
    tally_real *b = random_reals(2, N), x[N] = {0}, workspace[3 * N];

    expect_ok(tally_cg(&l, b, x, workspace));
    cr_assert(l.products == m.asked && l.products <= N + 2, "%zu products", l.products);
    cr_assert(error_of(&m, b, x) <= 200 * REAL_EPSILON);
    expect_ok(
        tally_cg(&l, b, x, workspace)); /* starting at the solution takes one product */
    cr_assert(l.products <= 2, "%zu products", l.products);
    free(b);
}

Test(linear, cg_stops_at_negative_curvature)
{
    matrix m = draw(3, true, -9);
    tally_linear l = system_of(&m);
    tally_real *b = random_reals(4, N), x[N] = {0}, workspace[3 * N];

    expect_ok(tally_cg(&l, b, x, workspace));
    cr_assert(l.curved && l.residual > 0);
    free(b);
}

Test(linear, gmres_solves_what_is_not_symmetric)
{
    matrix m = draw(5, false, 1);
    tally_linear l = system_of(&m);
    tally_real *b = random_reals(6, N), x[N] = {0}, workspace[(N + 1) * N];

    expect_ok(tally_gmres(&l, b, x, N, workspace));
    cr_assert(l.products <= N, "%zu products", l.products);
    cr_assert(error_of(&m, b, x) <= 200 * REAL_EPSILON);
    for (size_t i = 0; i < N; i++)
        x[i] = 0;
    expect_ok(
        tally_gmres(&l, b, x, 6, workspace)); /* with a smaller basis it restarts */
    cr_assert(l.products > N && error_of(&m, b, x) <= 200 * REAL_EPSILON, "%zu: %g",
              l.products, error_of(&m, b, x));
    free(b);
}

/* The matrix has two eigenvalues, so the third basis vector is only rounding error. */
Test(linear, gmres_ends_where_there_is_no_further_direction)
{
    matrix m = {0};

    for (size_t i = 0; i < N; i++)
        m.a[i][i] = i % 2 ? 1 : 3;
    tally_linear l = system_of(&m);
    tally_real *b = random_reals(10, N), x[N] = {0}, workspace[(N + 1) * N];

    l.tolerance = 0;
    expect_ok(tally_gmres(&l, b, x, N, workspace));
    cr_assert(error_of(&m, b, x) <= 20 * REAL_EPSILON, "%g", error_of(&m, b, x));
    free(b);
}

Test(linear, a_zero_right_side_needs_no_product)
{
    matrix m = draw(7, true, 1);
    tally_linear l = system_of(&m);
    tally_real b[N] = {0}, x[N] = {0}, workspace[(N + 1) * N];

    x[1] = 1; /* an earlier solution */
    expect_ok(tally_cg(&l, b, x, workspace));
    cr_assert(x[1] <= 0 && x[1] >= 0);
    x[1] = 1;
    expect_ok(tally_gmres(&l, b, x, N, workspace));
    cr_assert(x[1] <= 0 && x[1] >= 0 && m.asked == 0 && l.residual <= 0);
}

/* Two ranks in one: each holds half of every vector, and dots are sums. */
static tally_status twice(void *context, double *v, size_t count)
{
    (void)context;
    for (size_t i = 0; i < count; i++)
        v[i] *= 2;
    return TALLY_OK;
}

Test(linear, dots_are_summed_where_ranks_hold_parts)
{
    matrix m = draw(8, true, 1);
    tally_linear whole = system_of(&m), parted = whole;
    tally_real *b = random_reals(9, N), x[N] = {0}, y[N] = {0}, workspace[3 * N];

    parted.sum = twice;
    expect_ok(tally_cg(&whole, b, x, workspace));
    expect_ok(tally_cg(&parted, b, y, workspace));
    expect_same_bits("x", y, x, N);
    free(b);
}
