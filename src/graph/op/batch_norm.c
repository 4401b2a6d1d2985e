/* batch_norm.c — batch normalization with the statistics of the batch.
 *
 *     m = mean of x,  v = mean of (x - m)^2
 *     y = gain (x - m) / sqrt(v + epsilon) + bias
 *
 * Ioffe and Szegedy, Batch Normalization: Accelerating Deep Network Training by
 * Reducing Internal Covariate Shift, 2015, arXiv:1502.03167.  Means are taken in double
 * over all axes but the last, the channels.  With `shared` they include all ranks,
 * which allreduce 2 × channels + 1 numbers.
 *
 * Operands: x, gain, bias.  Results: y, m, v, and the number of values in each mean. */

#include "graph/graph.h"
#include "graph/op/channels.h"

#include <math.h>

static void shape(tally_graph *g, tally_node *y)
{
    size_t channels = tally_channels_of(&y->x[0]->shape);

    (void)g;
    y[0].shape = y->x[0]->shape;
    y[1].shape = tally_shape_of(1, &channels);
    y[2].shape = y[1].shape;
    y[3].shape = (tally_shape){0};
}

static void keep(const tally_values *result, const tally_real *v, size_t n)
{
    if (result->at) memcpy(result->at, v, n * sizeof *v);
}

/* by: m, gain / standard deviation, bias, v. */
static tally_status find_moments(const tally_call *c, const tally_channels *r)
{
    const tally_batch_norm_options *o = c->options;
    const tally_real *x = c->x[0]->at;
    size_t each = c->x[0]->count / r->count;
    double *count = &r->sum[2 * r->count];

    tally_channels_sum_batch(c, r, (tally_terms){x, x});
    *count = (double)each;
    TALLY_TRY(tally_channels_allreduce(c, r));
    double all = *count > 0 ? *count : 1;
    for (size_t i = 0; i < r->count; i++) {
        double mean = r->sum[i] / all, v = r->sum[r->count + i] / all - mean * mean;

        if (v < 0) v = 0; /* a rounding error */
        r->by[0][i] = (tally_real)mean;
        r->by[1][i] = (tally_real)((double)c->x[1]->at[i] / sqrt(v + o->epsilon));
        r->by[2][i] = c->x[2]->at[i];
        r->by[3][i] = (tally_real)v;
    }
    keep(c->y[1], r->by[0], r->count);
    keep(c->y[2], r->by[3], r->count);
    keep(c->y[3], (tally_real[]){(tally_real)*count}, 1);
    return TALLY_OK;
}

static void normalize(const tally_call *c, const tally_channels *r, size_t at, size_t n)
{
    tally_channels_normalise(r, c->x[0]->at + at, n, c->y[0]->at + at);
}

static tally_status run(const tally_call *c)
{
    tally_channels r = tally_channels_workspace(c, 0);

    TALLY_TRY(find_moments(c, &r));
    if (c->y[0]->at) tally_share_strips(c, &r, normalize);
    return TALLY_OK;
}

static void gradient(tally_graph *g, tally_node *y, tally_node *const *dy,
                     tally_node **dx)
{
    tally_node *x[] = {y->x[0], y->x[1], y + 1, y + 2, y + 3, dy[0]};

    if (dy[1] || dy[2] || dy[3]) {
        tally_graph_refuse(g, TALLY_UNSUPPORTED,
                           "the statistics of batch_norm have no derivative");
        return;
    }
    tally_node *to = tally_apply(g, &tally_op_batch_norm_back, y->options, 6, x);
    for (size_t i = 0; i < 3; i++)
        dx[i] = to + i;
}

/* ---- the definition ---- */

static tally_node *mean_of(tally_graph *g, const tally_batch_norm_options *o,
                           tally_node *x, tally_node *count)
{
    unsigned all_but_last = TALLY_SIZE(x->shape.count - 1) - 1;
    tally_node *sum = tally_sum_over(g, x, all_but_last);

    return tally_div(g, o->shared ? tally_ranks_sum(g, sum) : sum, count);
}

static void define(tally_graph *g, const tally_node *y, tally_node **to)
{
    const tally_batch_norm_options *o = y->options;
    tally_node *x = y->x[0], *rows = tally_constant(g, 1);
    size_t places = tally_shape_values(&x->shape) / tally_channels_of(&x->shape);

    if (x->shape.set) rows = tally_row_count(g, x->shape.set);
    if (o->shared) rows = tally_ranks_sum(g, rows);
    tally_node *count = tally_times(g, rows, (double)places);
    tally_node *mean = mean_of(g, o, x, count), *c = tally_sub(g, x, mean);
    tally_node *v = mean_of(g, o, tally_mul(g, c, c), count);
    tally_node *scale = tally_power(g, tally_plus(g, v, o->epsilon), -0.5);

    to[0] = tally_add(g, tally_mul(g, tally_mul(g, c, scale), y->x[1]), y->x[2]);
    to[1] = tally_reshape(g, mean, y->x[1]->shape);
    to[2] = tally_reshape(g, v, y->x[1]->shape);
    to[3] = count;
}

const tally_operation tally_op_batch_norm = {
    .about = {.name = "batch_norm",
              .brief = "batch normalization",
              .options_size = sizeof(tally_batch_norm_options)},
    .results = 4,
    .shape = shape,
    .run = run,
    .gradient = gradient,
    .define = define,
    .room = tally_batch_sums_bytes,
};
