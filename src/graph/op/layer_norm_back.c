/* layer_norm_back.c — the gradients of layer_norm.c.
 *
 *     h = s (x - m),  u = gain dy
 *     dx = s (u - mean of u - h mean of u h),  dgain = sum of dy h,  dbias = sum of dy
 *
 * Ba, Kiros and Hinton, 2016, arXiv:1607.06450.  m and s are recomputed, since x is
 * read anyway.  Operands: x, gain, dy.  Results: dx, dgain, dbias. */

#include "graph/op/across.h"
#include "graph/op/rows.h"

#include <string.h>

/* Accumulates dgain and dbias. */
static void accumulate(const tally_real *restrict x, size_t n, tally_moments m,
                       const tally_real *restrict dy, tally_real *restrict dgain,
                       tally_real *restrict dbias)
{
    for (size_t i = 0; i < n; i++) {
        dgain[i] += dy[i] * ((x[i] - m.mean) * m.scale);
        dbias[i] += dy[i];
    }
}

/* One row of dx. */
static void backward(const tally_real *restrict x, size_t n, tally_moments m,
                     const tally_real *restrict gain, const tally_real *restrict dy,
                     tally_real *restrict dx)
{
    tally_lanes of_u[TALLY_PARTS] = {{0}}, of_uh[TALLY_PARTS] = {{0}};

    for (size_t i = 0; i < n; i += TALLY_STRIDE)
        for (size_t k = 0; k < TALLY_PARTS && i + k * TALLY_LANES < n; k++) {
            const size_t at = i + k * TALLY_LANES, left = n - at;
            const tally_lanes u =
                tally_lanes_load(gain + at, left) * tally_lanes_load(dy + at, left);

            of_u[k] += u;
            of_uh[k] += u * ((tally_lanes_load(x + at, left) - m.mean) * m.scale);
        }
    const tally_real mean = tally_add_parts(of_u) / (tally_real)n;
    const tally_real along = tally_add_parts(of_uh) / (tally_real)n;

    for (size_t i = 0; i < n; i++)
        dx[i] = m.scale * (gain[i] * dy[i] - mean - (x[i] - m.mean) * m.scale * along);
}

/* sums: dgain, then dbias. */
static void backward_rows(const tally_call *c, size_t first, size_t end,
                          tally_real *sums)
{
    const double *epsilon = c->options;
    const size_t n = c->x[1]->count;

    for (size_t i = first * n; i < end * n; i += n) {
        const tally_real *x = c->x[0]->at + i, *dy = c->x[2]->at + i;
        const tally_moments m = tally_moments_of(x, n, *epsilon);

        accumulate(x, n, m, dy, sums, sums + n);
        if (c->y[0]->at) backward(x, n, m, c->x[1]->at, dy, c->y[0]->at + i);
    }
}

static tally_status run(const tally_call *c)
{
    const size_t n = c->x[1]->count;
    const tally_real *sums = tally_sum_rows(c, backward_rows, 2 * n);

    if (c->y[1]->at) memcpy(c->y[1]->at, sums, n * sizeof *sums);
    if (c->y[2]->at) memcpy(c->y[2]->at, sums + n, n * sizeof *sums);
    return TALLY_OK;
}

static size_t room(const tally_call *c)
{
    return tally_sum_rows_bytes(c, 2 * c->x[1]->count);
}

static void define(tally_graph *g, const tally_node *dx, tally_node **to)
{
    tally_node *none = tally_spread(g, tally_constant(g, 0), dx->x[1]->shape);
    tally_node *x[] = {dx->x[0], dx->x[1], none}, *defined = NULL;

    tally_op_layer_norm.define(
        g, tally_apply(g, &tally_op_layer_norm, dx->options, 3, x), &defined);
    tally_gradient(g, defined, dx->x[2], 3, x, to);
}

const tally_operation tally_op_layer_norm_back = {
    .about = {.name = "layer_norm_back",
              .brief = "gradient of layer_norm",
              .options_size = sizeof(double)},
    .results = 3,
    .shape = tally_shape_norm_gradients,
    .run = run,
    .define = define,
    .room = room,
};
