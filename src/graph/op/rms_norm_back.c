/* rms_norm_back.c — the gradients of rms_norm.c.
 *
 *     u = gain dy,  dx = s (u - x s^2 mean of u x),  dgain = sum of dy s x
 *
 * s is recomputed, since x is read anyway.  Operands: x, gain, dy.  Results: dx, dgain;
 * each is computed only if it is needed. */

#include "graph/graph.h"
#include "graph/op/across.h"
#include "graph/op/rows.h"

enum { X, GAIN, DY };

static void backward_rows(const tally_call *c, size_t first, size_t end,
                          tally_real *restrict dgain)
{
    const size_t n = c->x[GAIN]->count;
    const tally_real *restrict gain = c->x[GAIN]->at;

    for (size_t row = first; row < end; row++) {
        const tally_real *restrict x = c->x[X]->at + row * n;
        const tally_real *restrict dy = c->x[DY]->at + row * n;
        const tally_real s = tally_inverse_rms(x, n, *(const double *)c->options);

        for (size_t i = 0; c->y[1]->at && i < n; i++)
            dgain[i] += dy[i] * (x[i] * s);
        if (!c->y[0]->at) continue;
        tally_real *restrict dx = c->y[0]->at + row * n;

        for (size_t i = 0; i < n; i++)
            dx[i] = gain[i] * dy[i];
        const tally_real along = s * s * tally_sum_across(dx, x, n) / (tally_real)n;

        for (size_t i = 0; i < n; i++)
            dx[i] = s * (dx[i] - x[i] * along);
    }
}

static tally_status run(const tally_call *c)
{
    const size_t n = c->x[GAIN]->count;
    const tally_real *dgain = tally_sum_rows(c, backward_rows, n);

    if (c->y[1]->at) memcpy(c->y[1]->at, dgain, n * sizeof *dgain);
    return TALLY_OK;
}

static size_t room(const tally_call *c)
{
    return tally_sum_rows_bytes(c, c->x[GAIN]->count);
}

static void define(tally_graph *g, const tally_node *dx, tally_node **to)
{
    tally_node *y = tally_apply(g, &tally_op_rms_norm, dx->options, 2, dx->x);

    tally_gradient(g, tally_definition(g, y), dx->x[DY], 2, dx->x, to);
}

const tally_operation tally_op_rms_norm_back = {
    .about = {.name = "rms_norm_back",
              .brief = "gradient of rms_norm",
              .options_size = sizeof(double)},
    .results = 2,
    .shape = tally_shape_norm_gradients,
    .run = run,
    .define = define,
    .room = room,
};
