/* Products with the Hessian of a network: reference values, and what has none. */

#include "tally/model.h"

#include "support/arrays.h"
#include "support/expect.h"
#include "support/network.h"
#include "support/reference.h"

#include <math.h>
#include <stdlib.h>

enum { D = REFERENCE_LENGTH, PROBES = 8 };

static void multiply(reference *p, const tally_real *v, tally_real *product)
{
    tally_samples s = {.rows = p->rows, .count = 8, .weight = 1.0 / 8};

    expect_ok(tally_hessian_product(&p->f, p->w, s, v, product));
}

/* Chains of at most 12 sums of up to 8 terms below 4, as floats. */
static const double tolerance =
    REAL_EPSILON > 1e-10 ? 12 * 8 * 4 * REAL_EPSILON : 1e-10;

/* Column by column, in one piece and in three. */
static void check_hessian(const char *name, size_t batch)
{
    reference p;
    tally_real v[D] = {0}, product[D];
    double trace = 0;

    reference_open(&p, name, batch);
    for (size_t i = 0; i < D; i++) {
        v[i] = 1;
        multiply(&p, v, product);
        v[i] = 0;
        expect_golden("column", product, D,
                      json_array_get(golden_at(p.golden, "hessian"), i), tolerance);
        trace += (double)product[i];
    }
    cr_assert(fabs(trace - golden_number(p.golden, "trace", NAN)) <= D * tolerance);
    reference_close(&p);
}

Test(hessian, every_column_is_as_the_reference_has_it)
{
    check_hessian("hessian_diagnostics.a", 8);
    check_hessian("hessian_diagnostics.b", 3);
}

/* v' H v of the stored probes, and Hutchinson's estimate of the trace from them. */
static void check_probes(const char *name)
{
    reference p;
    tally_real product[D];
    double mean = 0;

    reference_open(&p, name, 8);
    const json_t *probes = golden_at(p.golden, "probes");
    const json_t *forms = golden_at(p.golden, "quad_forms");

    for (size_t k = 0; k < PROBES; k++) {
        size_t n;
        tally_real *v = golden_reals(json_array_get(probes, k), &n);
        double form = 0;

        multiply(&p, v, product);
        for (size_t i = 0; i < D; i++)
            form += (double)v[i] * (double)product[i];
        cr_assert(fabs(form - json_number_value(json_array_get(forms, k))) <=
                  D * tolerance);
        mean += form / PROBES;
        if (k == 0)
            expect_golden("product", product, D, golden_at(p.golden, "hvp_probe0"),
                          D * tolerance);
        free(v);
    }
    cr_assert(fabs(mean - golden_number(p.golden, "hutchinson", NAN)) <= D * tolerance);
    reference_close(&p);
}

Test(hessian, quadratic_forms_and_the_trace_follow)
{
    check_probes("hessian_diagnostics.a");
    check_probes("hessian_diagnostics.b");
}

/* Rayleigh quotients v' H v of the power iteration v <- H v / |H v|: each of its 50
 * steps halves an error or leaves it. */
static void check_power(const char *name)
{
    reference p;
    tally_real product[D];
    size_t n;

    reference_open(&p, name, 8);
    const json_t *want = golden_at(p.golden, "power_rayleigh");
    tally_real *v = golden_reals(golden_at(p.golden, "power_v0"), &n);
    double length = 0;

    for (size_t i = 0; i < D; i++)
        length += (double)v[i] * (double)v[i];
    for (size_t i = 0; i < D; i++)
        v[i] = (tally_real)((double)v[i] / sqrt(length));
    for (size_t k = 0; k < json_array_size(want); k++) {
        double quotient = 0, square = 0;

        multiply(&p, v, product);
        for (size_t i = 0; i < D; i++) {
            quotient += (double)v[i] * (double)product[i];
            square += (double)product[i] * (double)product[i];
        }
        cr_assert(fabs(quotient - json_number_value(json_array_get(want, k))) <=
                      D * tolerance,
                  "%s: quotient %zu is %.12g, expected %.12g", name, k, quotient,
                  json_number_value(json_array_get(want, k)));
        for (size_t i = 0; i < D; i++)
            v[i] = (tally_real)((double)product[i] / sqrt(square));
    }
    free(v);
    reference_close(&p);
}

Test(hessian, power_iteration_finds_the_stored_quotients)
{
    check_power("hessian_diagnostics.a");
    check_power("hessian_diagnostics.b");
}

Test(hessian, the_slope_along_v_is_that_of_the_gradient)
{
    network n;
    double slope, should = 0;

    network_open(&n, "mlp:hidden=7x5,activation=gelu", "squared", 11, 4);
    tally_real *v = random_reals(5, n.f.layout.length);

    expect_ok(network_gradient(&n, 11, &(tally_score){0}));
    expect_ok(tally_slope_along(&n.f, n.w, network_samples(&n, 11), v, &slope));
    for (size_t i = 0; i < n.f.layout.length; i++)
        should += (double)n.g[i] * (double)v[i];
    cr_assert(fabs(slope - should) <= 1e3 * REAL_EPSILON, "%g and %g", slope, should);
    expect_ok(tally_slope_along(&n.f, n.w, network_samples(&n, 0), v, &slope));
    cr_assert(eq(dbl, slope, 0));
    free(v);
    network_close(&n);
}

/* z = 2 w0 + 3 w1 + b on one row: the mean squared distance to y has the Hessian
 * 2 x x' with x = (2, 3, 1), and the slope 2 (z - y) x. */
Test(hessian, a_number_that_is_predicted_has_one)
{
    static const tally_real x[] = {2, 3}, w[] = {1, -1, 2}, v[] = {1, 1, 0};
    static const int32_t y = 5 << 18; /* 5, in TALLY_TARGET_UNIT */
    static const double want[] = {2 * 5 * 2, 2 * 5 * 3, 2 * 5 * 1};
    memory_samples one = {1, 2, 1, x, &y};
    tally_source source = memory_source(&one);
    tally_samples s = {.rows = (uint64_t[]){0}, .count = 1, .weight = 1};
    tally_objective f;
    tally_real product[3];
    double slope;

    expect_ok(tally_net_open(&f, "softmax", "squared", &source, 1));
    cr_assert(eq(sz, f.layout.length, 3));
    expect_ok(tally_hessian_product(&f, w, s, v, product));
    expect_near("product", product, want, 3, 1e-5);
    expect_ok(tally_slope_along(&f, w, s, v, &slope));
    cr_assert(fabs(slope - 2 * (1 - 5) * 5) < 1e-4, "%g", slope);
    tally_objective_close(&f);
}

Test(hessian, an_objective_without_one_says_so)
{
    static const tally_objective_ops ops = {.name = "bowl"};
    tally_objective f = {.ops = &ops};

    expect_fail(tally_hessian_product(&f, NULL, (tally_samples){0}, NULL, NULL),
                UNSUPPORTED, "objective bowl gives only a first derivative");
}
