/* layer_norm_back.c — the gradients of layer_norm.c.
 *
 *     h = s (x - m),  u = gain dy
 *     dx = s (u - mean of u - h mean of u h),  dgain = sum of dy h,  dbias = sum of dy
 *
 * Ba, Kiros and Hinton, 2016, arXiv:1607.06450.  m and s are recomputed, since x is
 * read anyway.  Operands: x, gain, dy.  Results: dx, dgain, dbias. */

#include "graph/op/across.h"

#include <string.h>

static void shape(tally_graph *g, tally_node *dx)
{
    (void)g;
    dx[0].shape = dx->x[0]->shape;
    dx[1].shape = dx->x[1]->shape;
    dx[2].shape = dx->x[1]->shape;
}

/* h <- s (x - m), u <- gain dy; accumulates dgain and dbias. */
static void accumulate(const tally_real *restrict x, size_t n, tally_moments m,
                       const tally_real *restrict gain, const tally_real *restrict dy,
                       tally_real *restrict h, tally_real *restrict u,
                       tally_real *restrict dgain, tally_real *restrict dbias)
{
    for (size_t i = 0; i < n; i++) {
        h[i] = (x[i] - m.mean) * m.scale;
        u[i] = gain[i] * dy[i];
        dgain[i] += dy[i] * h[i];
        dbias[i] += dy[i];
    }
}

static void pull_back(const tally_real *restrict h, const tally_real *restrict u,
                      size_t n, tally_real scale, tally_real mean, tally_real share,
                      tally_real *restrict dx)
{
    for (size_t i = 0; i < n; i++)
        dx[i] = scale * (u[i] - mean - h[i] * share);
}

static tally_status run(const tally_call *c)
{
    const double *epsilon = c->options;
    size_t n = c->x[1]->count;
    tally_real *dgain = c->room, *dbias = dgain + n, *h = dbias + n, *u = h + n;

    memset(dgain, 0, 2 * n * sizeof *dgain);
    for (size_t i = 0; i < c->x[0]->count; i += n) {
        const tally_real *x = c->x[0]->at + i;
        tally_moments m = tally_moments_of(x, n, *epsilon);

        accumulate(x, n, m, c->x[1]->at, c->x[2]->at + i, h, u, dgain, dbias);
        if (c->y[0]->at)
            pull_back(h, u, n, m.scale, tally_sum_across(u, NULL, n) / (tally_real)n,
                      tally_sum_across(u, h, n) / (tally_real)n, c->y[0]->at + i);
    }
    if (c->y[1]->at) memcpy(c->y[1]->at, dgain, n * sizeof *dgain);
    if (c->y[2]->at) memcpy(c->y[2]->at, dbias, n * sizeof *dbias);
    return TALLY_OK;
}

static size_t room(const tally_call *c)
{
    return 4 * c->x[1]->count * sizeof(tally_real);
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
    .shape = shape,
    .run = run,
    .define = define,
    .room = room,
};
