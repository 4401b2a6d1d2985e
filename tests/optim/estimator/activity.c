/* activity.c — activity perturbation with given noise on a 5-4-3 tanh network, against
 * NumPy. */

#include "model/activity_perturbation.h"
#include "model/loss/loss.h"
#include "support/arrays.h"
#include "support/expect.h"
#include "support/golden.h"

#include <stdlib.h>

enum { D = 39, ROWS = 8, SAMPLES = 0, WEIGHTS, FIRST, SECOND };

static tally_node *weights(tally_graph *g, size_t offset, size_t count,
                           const size_t *sizes)
{
    return tally_input(g, WEIGHTS, offset, tally_shape_of(count, sizes));
}

/* x W' + b, moved along the noise in a slot; w: both tensors. */
static tally_node *dense(tally_graph *g, net_activity *a, tally_node *x,
                         tally_node *const *w, size_t slot, size_t out)
{
    tally_node *y = tally_add(g, tally_matmul_nt(g, x, w[0]), w[1]);

    return tally_activity_perturb(g, a, y,
                                  tally_input(g, slot, 0, tally_rows_of(1, &out)));
}

static void build(tally_graph *g, const tally_loss *loss)
{
    static const size_t offset[] = {0, 20, 24, 36};
    tally_node *w[4] = {
        weights(g, 0, 2, (size_t[]){4, 5}), weights(g, 20, 1, (size_t[]){4}),
        weights(g, 24, 2, (size_t[]){3, 4}), weights(g, 36, 1, (size_t[]){3})};
    tally_node *x = tally_input(g, SAMPLES, 0, tally_rows_of(1, (size_t[]){5}));
    tally_node *dw[4];
    net_activity a[2];

    x = tally_tanh(g, dense(g, &a[0], x, w, FIRST, 4));
    x = dense(g, &a[1], x, w + 2, SECOND, 3);
    tally_node *each =
        tally_loss_rows(g, loss, x, tally_one_hot(g, tally_classes_each(g, 1), 3));
    tally_node *derivative =
        tally_mul(g, tally_weight(g), tally_activity_derivative(g, each, 2, a));

    for (size_t i = 0; i < 2; i++)
        tally_activity_gradient(g, &a[i], derivative, 2, w + 2 * i, dw + 2 * i);
    for (size_t i = 4; i-- > 0;)
        tally_output(g, dw[i], 0, offset[i]);
}

static void check(const char *name)
{
    json_t *all = golden_open("problems"), *golden = golden_open(name);
    tally_graph *g = tally_graph_open(TALLY_TRAINS);
    tally_graph_plan *plan;
    tally_loss loss;
    tally_real got[D];
    size_t n;
    tally_real *x = golden_reals(golden_at(all, "mlp.X"), &n);
    tally_real *w = golden_reals(golden_at(all, "mlp.x0"), &n);
    tally_real *first = golden_reals(golden_at(golden, "U1"), &n);
    tally_real *second = golden_reals(golden_at(golden, "U2"), &n);
    int32_t *label = golden_labels(golden_at(all, "mlp.y"), &n);

    expect_ok(tally_loss_open(&loss, "cross_entropy"));
    build(g, &loss);
    expect_ok(tally_graph_plan_open(&plan, g, ROWS));
    expect_ok(tally_graph_plan_run(plan, &(tally_graph_pass){
                                             .count = {ROWS  },
                                             .input = {x,      w, first, second},
                                             .output = {got},
                                             .classes = label,
                                             .weight = 1.0 / ROWS
    }));
    /* As floats: a few dozen roundings of numbers below 10. */
    expect_golden(name, got, D, golden_at(golden, "g_hat"),
                  REAL_EPSILON > 1e-10 ? 300 * REAL_EPSILON : 1e-10);
    tally_graph_plan_close(plan);
    tally_graph_close(g);
    tally_loss_close(&loss);
    free(x);
    free(w);
    free(first);
    free(second);
    free(label);
    json_decref(all);
    json_decref(golden);
}

Test(activity, the_estimate_is_that_of_the_reference)
{
    check("activity_perturbation.a");
    check("activity_perturbation.b");
}
