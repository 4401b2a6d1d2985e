#include "tally/rule.h"

#include "optim/optimizer/rule.h"
#include "support/expect.h"
#include "support/golden.h"

#include <math.h>
#include <stdlib.h>

enum { ROWS = 3, COLUMNS = 5, D = ROWS * COLUMNS + ROWS };

/* The first step from 0 is -rate X: its rows have lengths and angles near those of an
 * orthogonal matrix, though the gradient is nearly of rank 1.  A bias with equal
 * gradients moves by the learning rate in each weight. */
Test(muon, a_step_is_nearly_orthogonal)
{
    const size_t shape[] = {ROWS, COLUMNS};
    const tally_step t = {.number = 1, .rate = 1};
    tally_real w[D] = {0}, g[D];
    tally_layout layout = {0};
    tally_rule r;

    for (size_t i = 0; i < D; i++)
        g[i] = (tally_real)(1 + 0.2 * sin(7.0 * (double)i));
    for (size_t i = ROWS * COLUMNS; i < D; i++)
        g[i] = -4;
    expect_ok(tally_layout_add(&layout, "a", TALLY_WEIGHT, 2, shape));
    expect_ok(tally_layout_add(&layout, "b", TALLY_BIAS, 1, shape));
    expect_ok(tally_rule_open(&r, "muon:rounds=12,tensors=all", &layout));
    expect_ok(tally_rule_apply(&r, &t, (tally_span){0, D}, w, (tally_view){.values = g},
                               NULL));
    for (size_t i = 0; i < ROWS; i++)
        for (size_t j = 0; j < ROWS; j++) {
            double product = 0;

            for (size_t k = 0; k < COLUMNS; k++)
                product += (double)w[i * COLUMNS + k] * (double)w[j * COLUMNS + k];
            cr_assert(lt(dbl, fabs(product - (i == j)), 0.45), "%zu, %zu: %g", i, j,
                      product);
        }
    for (size_t i = ROWS * COLUMNS; i < D; i++)
        cr_assert(lt(dbl, fabs((double)w[i] - 1), 0.3), "%g", (double)w[i]);
    tally_rule_close(&r);
    tally_layout_close(&layout);
}

static double cosine_basis(size_t k, size_t i, size_t n)
{
    return sqrt((k ? 2 : 1) / (double)n) *
           cos(acos(-1) * ((double)i + 0.5) * (double)k / (double)n);
}

/* x <- U diag(sigma) V' for orthonormal U and V. */
static void compose(const size_t shape[2], const double *sigma, size_t rank,
                    tally_real *x)
{
    for (size_t i = 0; i < shape[0] * shape[1]; i++) {
        double sum = 0;

        for (size_t k = 0; k < rank; k++)
            sum += sigma[k] * cosine_basis(k, i / shape[1], shape[0]) *
                   cosine_basis(k, i % shape[1], shape[1]);
        x[i] = (tally_real)sum;
    }
}

/* Five iterations multiply a rounding error of 1e-7 by up to 3.4445^5 = 485. */
static void check_singular_values(size_t rows, size_t columns)
{
    enum { RANK = 6 };

    const size_t shape[] = {rows, columns}, d = rows * columns;
    const tally_step t = {.number = 1,
                          .rate = fmin(sqrt((double)columns / (double)rows), 1)};
    double sigma[RANK] = {1, 0.3, 0.05, 0.01, 1e-3, 1e-4}, norm = 0, error = 0;
    tally_real *w = calloc(d, sizeof *w), *g = calloc(d, sizeof *g);
    tally_layout layout = {0};
    tally_rule r;

    compose(shape, sigma, RANK, g);
    expect_ok(tally_layout_add(&layout, "a", TALLY_WEIGHT, 2, shape));
    expect_ok(tally_rule_open(&r, "muon:output=none", &layout));
    expect_ok(tally_rule_apply(&r, &t, (tally_span){0, d}, w, (tally_view){.values = g},
                               NULL));
    for (size_t k = 0; k < RANK; k++)
        norm = hypot(norm, sigma[k]);
    for (double *s = sigma; s < sigma + RANK; s++) {
        *s /= norm;
        for (int n = 0; n < 5; n++)
            *s = 3.4445 * *s - 4.7750 * pow(*s, 3) + 2.0315 * pow(*s, 5);
    }
    compose(shape, sigma, RANK, g);
    for (size_t i = 0; i < d; i++)
        error = hypot(error, (double)(w[i] + g[i]));
    cr_assert(lt(dbl, error / sqrt((double)d), 5e-5), "%zu x %zu", rows, columns);
    tally_rule_close(&r);
    tally_layout_close(&layout);
    free(w);
    free(g);
}

/* Oblong matrices have fused iterations, and a side above 128 has mirrored blocks. */
Test(muon, applies_its_polynomial_to_the_singular_values_of_any_shape)
{
    check_singular_values(16, 144);
    check_singular_values(141, 141);
    check_singular_values(141, 230);
    check_singular_values(230, 141);
}

/* This gradient has only positive entries, but its orthogonal factor is the reflection (3 4; 4 -3) / 5. */
Test(muon, a_voter_orthogonalizes_before_it_takes_signs)
{
    const tally_step t = {.number = 1, .rate = sqrt(2)};
    const tally_span all = {0, 4};
    tally_real w[4] = {0}, g[] = {7, 4, 4, 1};
    tally_layout layout = {0};
    tally_view sent = {0};
    tally_rule r;

    expect_ok(tally_layout_add(&layout, "a", TALLY_WEIGHT, 2, (size_t[]){2, 2}));
    expect_ok(tally_rule_open(&r, "muon:output=none,signs=true", &layout));
    expect_ok(tally_rule_propose(&r, &t, all, g, &sent));
    expect_ok(tally_rule_apply(&r, &t, all, w, sent, NULL));
    for (size_t i = 0; i < 4; i++)
        cr_assert(epsilon_eq(dbl, (double)w[i], i == 3 ? 1 : -1, 1e-6), "%zu", i);
    tally_rule_close(&r);
    tally_layout_close(&layout);
}

enum { LENGTH = 56 };

/* w <- the weights after the steps of tests/golden/generate/slow_links.py. */
static void train(const char *spec, tally_real w[LENGTH])
{
    static const tally_tensor tensors[] = {
        {"embedding1.weight", TALLY_WEIGHT, true,  2, {4, 3}},
        {"linear1.weight",    TALLY_WEIGHT, true,  2, {5, 3}},
        {"linear1.bias",      TALLY_BIAS,   false, 1, {5}   },
        {"linear10.weight",   TALLY_WEIGHT, true,  2, {3, 5}},
        {"rms_norm1.gain",    TALLY_GAIN,   false, 1, {3}   },
        {"linear11.weight",   TALLY_WEIGHT, true,  2, {2, 3}},
    };
    tally_layout layout = {0};
    tally_real g[LENGTH];
    tally_rule r;

    for (const tally_tensor *t = tensors; t < tensors + 6; t++)
        expect_ok(tally_layout_add(&layout, t->name, t->kind, t->dimensions, t->shape));
    expect_ok(tally_rule_open(&r, spec, &layout));
    for (int i = 0; i < LENGTH; i++)
        w[i] = (tally_real)cos(i);
    for (int t = 1; t <= 5; t++) {
        for (int i = 0; i < LENGTH; i++)
            g[i] = (tally_real)sin(t * i * i + 1);
        expect_ok(tally_rule_apply(&r, &(tally_step){(uint64_t)t, 0.02},
                                   (tally_span){0, LENGTH}, w,
                                   (tally_view){.values = g}, NULL));
    }
    tally_rule_close(&r);
    tally_layout_close(&layout);
}

Test(muon, leaves_embeddings_output_biases_and_gains_to_adamw)
{
    json_t *reference = golden_open("muon_with_adamw.a");
    size_t count;
    double *x = golden_numbers(golden_at(reference, "x"), &count);
    tally_real w[LENGTH], named[LENGTH];

    train("muon:decay=0.1", w);
    cr_assert(eq(sz, count, LENGTH));
    for (size_t i = 0; i < count; i++)
        cr_assert(epsilon_eq(dbl, (double)w[i], x[i], 1e-5), "weight %zu", i);
    train("muon:decay=0.1,output=linear11", named);
    cr_assert_arr_eq(named, w, sizeof w);
    train("muon:decay=0.1,output=none", named);
    cr_assert_arr_eq(named, w, (LENGTH - 6) * sizeof *w);
    cr_assert_arr_neq(named, w, sizeof w);
    free(x);
    json_decref(reference);
}
