/* group_norm_back.c — the gradients of group_norm.c.
 *
 *     s = (v + epsilon)^-1/2
 *     dbias = sum of dy,  dgain = sum of s dy (x - m)       over positions and samples
 *     dx = s (gain dy - mean of gain dy - s^2 (x - m) mean of gain dy (x - m))
 *
 * Wu and He, 2018, arXiv:1803.08494.  The means are over one group of one sample.
 *
 * Operands: x, gain, m, v, dy.  Results: dx, dgain, dbias. */

#include "graph/op/across.h"
#include "graph/op/channels.h"

#include <assert.h>
#include <math.h>

/* The workspace of channels.h, followed by dgain and dbias in double. */
static size_t room(const tally_call *c)
{
    return tally_sample_parts(c) * tally_channels_bytes(c) +
           c->x[0]->shape.size[0] * 2 * c->x[1]->count * sizeof(double);
}

/* Computes the factors of the backward pass for the sample whose sums of dy and dy x are in r.
 * by: as tally_channels_backward expects. */
static void find_factors(const tally_call *c, const tally_channels *r, size_t positions,
                         size_t row, double *slope)
{
    const tally_group_norm_options *o = c->options;
    const tally_real *gain = c->x[1]->at, *mean = c->x[2]->at + row * o->groups;
    const size_t each = r->count / o->groups;
    const double count = (double)(positions * each);

    for (size_t k = 0; k < o->groups; k++) {
        double square = 1 / ((double)c->x[3]->at[row * o->groups + k] + o->epsilon);
        double scale = sqrt(square), m = (double)mean[k], sum = 0, product = 0;

        for (size_t i = k * each; i < (k + 1) * each; i++) {
            double away = r->sum[r->count + i] - m * r->sum[i]; /* of dy (x - m) */

            slope[i] = scale * away;
            slope[r->count + i] = r->sum[i];
            sum += (double)gain[i] * r->sum[i];
            product += (double)gain[i] * away;
        }
        for (size_t i = k * each; i < (k + 1) * each; i++) {
            r->by[0][i] = (tally_real)(scale * (double)gain[i]);
            r->by[1][i] = (tally_real)(-scale * square * product / count);
            r->by[2][i] = (tally_real)(-scale * sum / count);
            r->by[3][i] = mean[k];
        }
    }
}

/* The part of the workspace that holds each sample's terms of dgain and then of dbias. */
static double *slopes_of(const tally_call *c)
{
    return (void *)((char *)c->room + tally_sample_parts(c) * tally_channels_bytes(c));
}

static void backward_samples(const void *call, size_t part, size_t first, size_t end)
{
    const tally_call *c = call;
    const size_t rows = c->x[0]->shape.size[0], n = rows ? c->x[0]->count / rows : 0;
    const tally_channels r = tally_channels_workspace(c, part);

    assert(r.count > 0);
    for (size_t i = first; i < end; i++) {
        const tally_real *x = c->x[0]->at + i * n, *dy = c->x[4]->at + i * n;

        tally_channels_sum(&r, (tally_terms){dy, x, NULL, NULL}, n);
        find_factors(c, &r, n / r.count, i, slopes_of(c) + i * 2 * r.count);
        tally_channels_repeat(&r);
        if (c->y[0]->at)
            tally_channels_backward(&r, x, dy, NULL, n, c->y[0]->at + i * n);
    }
}

static tally_status run(const tally_call *c)
{
    const size_t rows = c->x[0]->shape.size[0], channels = c->x[1]->count;
    double *slope = slopes_of(c);

    tally_share_parts(rows, tally_sample_parts(c), backward_samples, c);
    for (size_t row = 1; row < rows; row++)
        for (size_t i = 0; i < 2 * channels; i++)
            slope[i] += slope[row * 2 * channels + i];
    for (size_t k = 0; k < 2; k++)
        for (size_t i = 0; i < channels && c->y[1 + k]->at; i++)
            c->y[1 + k]->at[i] = rows ? (tally_real)slope[k * channels + i] : 0;
    return TALLY_OK;
}

/* The derivatives of the definition of y, in which m and v depend on x. */
static void define(tally_graph *g, const tally_node *dx, tally_node **to)
{
    tally_node *none = tally_spread(g, tally_constant(g, 0), dx->x[1]->shape);
    tally_node *x[] = {dx->x[0], dx->x[1], none}, *defined[3] = {NULL};

    tally_op_group_norm.define(
        g, tally_apply(g, &tally_op_group_norm, dx->options, 3, x), defined);
    tally_gradient(g, defined[0], dx->x[4], 3, x, to);
}

const tally_operation tally_op_group_norm_back = {
    .about = {.name = "group_norm_back",
              .brief = "gradient of group_norm",
              .options_size = sizeof(tally_group_norm_options)},
    .results = 3,
    .shape = tally_shape_norm_gradients,
    .run = run,
    .define = define,
    .room = room,
};
