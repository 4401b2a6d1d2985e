/* step.c — one where a value is positive, else zero.
 *
 *     y = 1 where x > 0, else 0;  dx = 0
 *
 * McCulloch and Pitts, A Logical Calculus of the Ideas Immanent in Nervous Activity, 1943.
 * It has no slope to go along: for trainer admm, which solves for x, and for estimator
 * zeroth, which looks at losses alone. */

#include "kernels/vector/lanes.h"
#include "model/layer/layer.h"

#include <string.h>

static void forward(const tally_layer *l, const tally_real *w, const tally_real *x,
                    size_t batch, tally_real *y)
{
    const tally_lanes zero = {0}, one = zero + 1;
    size_t n = batch * l->in;

    (void)w;
    for (size_t i = 0; i < n; i += TALLY_LANES)
        tally_lanes_store(
            tally_lanes_choose(tally_lanes_load(x + i, n - i) > 0, one, zero), y + i,
            n - i);
}

static void backward(const tally_layer *l, const tally_real *w, const tally_real *x,
                     const tally_real *y, const tally_real *dy, size_t batch,
                     tally_real *dx, tally_real *g)
{
    (void)w, (void)x, (void)y, (void)dy, (void)g;
    if (dx) memset(dx, 0, batch * l->in * sizeof *dx);
}

static tally_node *define(const tally_layer *l, tally_graph *g, tally_node *const *x,
                          tally_node *const *w)
{
    (void)l, (void)w;
    return tally_positive(g, x[0]);
}

const tally_layer_ops tally_layer_step = {
    .about = {.name = "step",
              .brief = "one where a value is positive, else zero; it has no slope",
              .paper = "McCulloch and Pitts 1943"},
    .shape = tally_layer_keep_shape,
    .forward = forward,
    .backward = backward,
    .in_place = true,
    .define = define,
    .flat = true,
};
