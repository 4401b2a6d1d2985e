/* conformance.c — what every prox promises, checked over every member. */

#include "tally/prox.h"

#include "kernels/random/random.h"
#include "optim/prox/prox.h"
#include "support/expect.h"

#include <math.h>
#include <stdio.h>

enum { ROWS = 5, COLUMNS = 7, D = 2 * ROWS * COLUMNS + ROWS };

/* Two matrices, and biases between them. */
static tally_layout mixed(void)
{
    const size_t shape[] = {ROWS, COLUMNS};
    tally_layout layout = {0};

    expect_ok(tally_layout_add(&layout, "a", TALLY_WEIGHT, 2, shape));
    expect_ok(tally_layout_add(&layout, "b", TALLY_BIAS, 1, shape));
    expect_ok(tally_layout_add(&layout, "c", TALLY_WEIGHT, 2, shape));
    return layout;
}

static void fill(uint64_t from, tally_real *w)
{
    for (size_t i = 0; i < D; i++)
        w[i] = (tally_real)(6 * tally_random_uniform(3, TALLY_FOR_TESTS, from, i) - 3);
}

static void apply(const char *spec, double rate, tally_real *w)
{
    tally_layout layout = mixed();
    tally_prox p;

    expect_ok(tally_prox_open(&p, spec));
    tally_prox_apply(&p, &layout, rate, w);
    tally_prox_close(&p);
    tally_layout_close(&layout);
}

/* For convex P, |prox(x) - prox(y)| <= |x - y| up to rounding.  hard and lns are not
 * convex. */
Test(prox_conformance, is_nonexpansive_and_leaves_biases)
{
    const tally_about *about;

    for (size_t m = 0; (about = tally_family_at(&tally_prox_family, m)); m++) {
        tally_real x[D], y[D], before[D];
        double apart = 0, after = 0;

        fill(1, x);
        fill(2, y);
        memcpy(before, x, sizeof x);
        for (size_t i = 0; i < D; i++)
            apart += pow((double)x[i] - (double)y[i], 2);
        apply(about->name, 0.5, x);
        apply(about->name, 0.5, y);
        for (size_t i = 0; i < D; i++)
            after += pow((double)x[i] - (double)y[i], 2);
        if (strcmp(about->name, "hard") != 0 && strcmp(about->name, "lns") != 0)
            cr_assert(le(dbl, after, apart * (1 + 1e-6)), "prox %s", about->name);
        for (size_t i = ROWS * COLUMNS; i < ROWS * COLUMNS + ROWS; i++)
            cr_assert(eq(dbl, (double)x[i], (double)before[i]), "prox %s", about->name);
    }
}

/* A projection is idempotent. */
Test(prox_conformance, constraints_hold_after_one_step)
{
    const char *const specs[] = {"nonneg",
                                 "box",
                                 "ball:radius=1",
                                 "ball:of=column",
                                 "simplex",
                                 "simplex:of=tensor,sum=4",
                                 "lns:bits=6,factor=4"};

    for (size_t k = 0; k < sizeof specs / sizeof *specs; k++) {
        tally_real once[D], twice[D];

        fill(3, once);
        apply(specs[k], 1, once);
        memcpy(twice, once, sizeof once);
        apply(specs[k], 1, twice);
        for (size_t i = 0; i < D; i++)
            cr_assert(epsilon_eq(dbl, (double)twice[i], (double)once[i], 1e-6), "%s",
                      specs[k]);
    }
}

/* One column of the first matrix has 0.1 times the norm of the others, and becomes
 * 0. */
Test(prox_conformance, a_group_vanishes_as_one)
{
    const char *const specs[] = {"group:of=column,strength=1",
                                 "group:of=row,strength=1"};

    for (size_t k = 0; k < 2; k++) {
        tally_real w[D];

        for (size_t i = 0; i < D; i++) {
            size_t place = k == 0 ? i % COLUMNS : i / COLUMNS;

            w[i] = place == 2 ? (tally_real)0.1 : 1;
        }
        apply(specs[k], 1, w);
        for (size_t i = 0; i < ROWS * COLUMNS; i++) {
            size_t place = k == 0 ? i % COLUMNS : i / COLUMNS;

            bool there = w[i] > 0, wanted = place != 2;

            cr_assert(there == wanted, "%s: w[%zu] = %g", specs[k], i, (double)w[i]);
        }
    }
}

Test(prox_conformance, a_mistake_is_named)
{
    tally_prox p;

    expect_fail(tally_prox_open(&p, "softt"), OPTION, "soft");
    expect_fail(tally_prox_open(&p, "box:least=1"), OPTION, "least");
}

/* 2 bits and a sign, two grid points per octave, maximum 4. */
Test(prox_lns, weights_are_powers_of_a_root_of_two)
{
    const double is[] = {-3.9, 2.6, 1.9, -0.01, 0};
    const double should[] = {-4, 2.828427, 2, -1.414214, 0};
    const size_t count = 5;
    tally_layout layout = {0};
    tally_real w[5];
    tally_prox p;

    for (size_t i = 0; i < count; i++)
        w[i] = (tally_real)is[i];
    expect_ok(tally_layout_add(&layout, "w", TALLY_WEIGHT, 1, &count));
    expect_ok(tally_prox_open(&p, "lns:bits=3,factor=2"));
    tally_prox_apply(&p, &layout, 1, w);
    for (size_t i = 0; i < count; i++)
        cr_assert(epsilon_eq(dbl, (double)w[i], should[i], 1e-5));
    tally_prox_close(&p);
    tally_layout_close(&layout);
}
