#include "optim/optimizer/function_oracle.h"
#include "optim/optimizer/rule.h"
#include "support/expect.h"
#include "support/golden.h"

#include <math.h>
#include <stdlib.h>

/* x^3 - 3 x y^2: zero gradient and curvature at 0, and three descent directions. */
static double monkey(void *of, const tally_real *at, tally_real *g)
{
    double x = (double)at[0], y = (double)at[1];

    (void)of;
    g[0] = (tally_real)(3 * x * x - 3 * y * y);
    g[1] = (tally_real)(-6 * x * y);
    return x * x * x - 3 * x * y * y;
}

/* x^2 - y^2 */
static double saddle(void *of, const tally_real *at, tally_real *g)
{
    double x = (double)at[0], y = (double)at[1];

    (void)of;
    g[0] = (tally_real)(2 * x);
    g[1] = (tally_real)(-2 * y);
    return x * x - y * y;
}

/* One step from 0, which is where gradient descent stays. */
static void leave(const char *spec,
                  double (*value)(void *, const tally_real *, tally_real *),
                  tally_real *w)
{
    const size_t d = 2;
    tally_real g[2];
    function_oracle of = {.d = d, .value = value, .here = w};
    const tally_oracle oracle = function_oracle_open(&of);
    const tally_step t = {.number = 1, .rate = 0.1, .oracle = &oracle};
    tally_layout layout = {0};
    tally_rule r;

    expect_ok(tally_layout_add(&layout, "x", TALLY_WEIGHT, 1, &d));
    expect_ok(tally_rule_open(&r, spec, &layout));
    value(NULL, w, g);
    expect_ok(tally_rule_apply(&r, &t, (tally_span){0, d}, w, (tally_view){.values = g},
                               NULL));
    tally_rule_close(&r);
    tally_layout_close(&layout);
}

/* By one of the three best directions of the golden file. */
Test(third_order, leaves_the_monkey_saddle_by_the_steepest_way)
{
    json_t *json = golden_open("third_order_saddle.a");
    size_t count;
    double *ways = golden_numbers(golden_at(json, "best_u_descent"), &count);
    tally_real w[2] = {0, 0};
    double nearest = HUGE_VAL;

    leave("third_order", monkey, w);
    for (size_t k = 0; k < 3; k++)
        nearest = fmin(
            nearest, hypot((double)w[0] - ways[2 * k], (double)w[1] - ways[2 * k + 1]));
    cr_assert(lt(dbl, nearest, sizeof(tally_real) == sizeof(double) ? 1e-6 : 1e-2),
              "at (%g, %g)", (double)w[0], (double)w[1]);
    free(ways);
    json_decref(json);
}

Test(third_order, leaves_a_saddle_along_its_curvature)
{
    tally_real w[2] = {0, 0};

    leave("third_order:reach=2", saddle, w);
    cr_assert(epsilon_eq(dbl, fabs((double)w[1]), 2, 1e-3));
    cr_assert(lt(dbl, fabs((double)w[0]), 0.05));
}
