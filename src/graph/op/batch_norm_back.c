/* batch_norm_back.c — the gradients of batch_norm.c.
 *
 *     s = (v + epsilon)^-1/2
 *     dbias = sum of dy,  dgain = s sum of dy (x - m)
 *     dx = gain s (dy - mean of dy - s^2 (x - m) mean of dy (x - m))
 *
 * Ioffe and Szegedy, 2015, arXiv:1502.03167, section 3.  m and v depend on the x of all
 * ranks, so the means in dx are allreduced too.  dgain and dbias are local sums, like
 * every weight gradient.
 *
 * After a fused ReLU, dy is masked where y is not positive.
 *
 * Operands: x, gain, m, v, the count of values, dy, and with a ReLU y.  Results: dx,
 * dgain, dbias, and the masked dy. */

#include "graph/op/channels.h"

#include <math.h>

static void shape(tally_graph *g, tally_node *dx)
{
    (void)g;
    dx[0].shape = dx->x[0]->shape;
    dx[1].shape = dx->x[1]->shape;
    dx[2].shape = dx->x[1]->shape;
    dx[3].shape = dx->x[0]->shape;
}

/* Computes the sums, and stores the masked dy if it is used. */
static void sum_up(const tally_call *c, const tally_channels *r)
{
    const tally_batch_norm_options *o = c->options;
    const tally_real *x = c->x[0]->at, *dy = c->x[5]->at;

    tally_channels_sum_batch(c, r,
                             o->ending == TALLY_ENDS_ALONE
                                 ? (tally_terms){dy, x}
                                 : (tally_terms){dy, x, c->x[6]->at, c->y[3]->at});
}

/* by: as tally_channels_backward expects. */
static tally_status find_factors(const tally_call *c, const tally_channels *r)
{
    const tally_batch_norm_options *o = c->options;
    const tally_real *gain = c->x[1]->at, *mean = c->x[2]->at, *v = c->x[3]->at;
    double *sum = r->sum, *product = r->sum + r->count;
    double count = *c->x[4]->at > 0 ? (double)*c->x[4]->at : 1;

    sum_up(c, r);
    for (size_t i = 0; i < r->count; i++) {
        product[i] -= (double)mean[i] * sum[i];
        if (c->y[1]->at)
            c->y[1]->at[i] = (tally_real)(product[i] / sqrt((double)v[i] + o->epsilon));
        if (c->y[2]->at) c->y[2]->at[i] = (tally_real)sum[i];
    }
    product[r->count] = 0;
    TALLY_TRY(tally_channels_allreduce(c, r));
    for (size_t i = 0; i < r->count; i++) {
        double variance = (double)v[i] + o->epsilon;
        double scale = (double)gain[i] / sqrt(variance);

        r->by[0][i] = (tally_real)scale;
        r->by[1][i] = (tally_real)(-scale / variance * product[i] / count);
        r->by[2][i] = (tally_real)(-scale * sum[i] / count);
        r->by[3][i] = mean[i];
    }
    return TALLY_OK;
}

static void backward(const tally_call *c, const tally_channels *r, size_t at, size_t n)
{
    const tally_batch_norm_options *o = c->options;
    const tally_real *kept = c->y[3]->at;
    bool all = o->ending == TALLY_ENDS_ALONE || kept;

    tally_channels_backward(r, c->x[0]->at + at, (kept ? kept : c->x[5]->at) + at,
                            all ? NULL : c->x[6]->at + at, n, c->y[0]->at + at);
}

static tally_status run(const tally_call *c)
{
    tally_channels r = tally_channels_workspace(c, 0);

    TALLY_TRY(find_factors(c, &r));
    if (c->y[0]->at) tally_share_strips(c, &r, backward);
    return TALLY_OK;
}

/* The derivatives of the definition of y, in which m and v depend on x. */
static void define(tally_graph *g, const tally_node *dx, tally_node **to)
{
    tally_batch_norm_options o = *(const tally_batch_norm_options *)dx->options;
    tally_node *none = tally_spread(g, tally_constant(g, 0), dx->x[1]->shape);
    tally_node *x[] = {dx->x[0], dx->x[1], none}, *defined[4] = {NULL};

    to[3] = o.ending == TALLY_ENDS_ALONE
                ? dx->x[5]
                : tally_mul(g, dx->x[5], tally_positive(g, dx->x[6]));
    o.ending = TALLY_ENDS_ALONE;
    tally_op_batch_norm.define(g, tally_apply(g, &tally_op_batch_norm, &o, 3, x),
                               defined);
    tally_gradient(g, defined[0], to[3], 3, x, to);
}

const tally_operation tally_op_batch_norm_back = {
    .about = {.name = "batch_norm_back",
              .brief = "gradient of batch_norm",
              .options_size = sizeof(tally_batch_norm_options)},
    .results = 4,
    .shape = shape,
    .run = run,
    .define = define,
    .room = tally_batch_sums_bytes,
    .over = { TALLY_SIZE(0),                        0,      0, TALLY_SIZE(5)},
};
