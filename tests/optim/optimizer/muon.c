#include "tally/rule.h"

#include "support/expect.h"

#include <math.h>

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
    expect_ok(tally_rule_open(&r, "muon:rounds=12", &layout));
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
