/* trust_ratio.c — lars and lamb: updates proportional to the norm of each tensor. */

#include "tally/rule.h"

#include "optim/optimizer/rule.h"
#include "support/expect.h"

enum { D = 5 };

/* A weight of norm 5, a weight of norm 0 and a bias, with gradients (3, 4), 1 and 2. */
static void step(const char *spec, double rate, tally_real *w)
{
    const size_t two = 2, one = 1;
    tally_real g[D] = {3, 4, 1, 2, 0};
    const tally_step t = {.number = 1, .rate = rate};
    tally_layout layout = {0};
    tally_rule r;

    expect_ok(tally_layout_add(&layout, "a", TALLY_WEIGHT, 1, &two));
    expect_ok(tally_layout_add(&layout, "b", TALLY_WEIGHT, 1, &one));
    expect_ok(tally_layout_add(&layout, "c", TALLY_BIAS, 1, &two));
    expect_ok(tally_rule_open(&r, spec, &layout));
    expect_ok(tally_rule_apply(&r, &t, (tally_span){0, D}, w, (tally_view){.values = g},
                               NULL));
    tally_rule_close(&r);
    tally_layout_close(&layout);
}

static void expect_weights(const tally_real *w, const double *should)
{
    for (size_t i = 0; i < D; i++)
        cr_assert(epsilon_eq(dbl, (double)w[i], should[i], 1e-5));
}

/* ||w|| = ||g|| = 5, so local is trust / (1 + decay). */
Test(lars, steps_are_a_share_of_a_tensors_norm)
{
    tally_real w[D] = {4, 3, 0, 1, 1};
    const double local = 0.1 / 1.5;

    step("lars:trust=0.1,decay=0.5,free=0.01", 2, w);
    expect_weights(w, (double[D]){4 - 2 * local * (3 + 2), 3 - 2 * local * (4 + 1.5),
                                  -0.02, 1 - 0.04, 1});
}

/* The first u is sign(g), of norm sqrt(2). */
Test(lamb, steps_are_a_share_of_a_tensors_norm)
{
    tally_real w[D] = {4, 3, 0, 1, 1};
    const double length = 0.1 * 5 / 1.41421356237309505;

    step("lamb:decay=0", 0.1, w);
    expect_weights(w, (double[D]){4 - length, 3 - length, -0.1, 0.9, 1});
}
