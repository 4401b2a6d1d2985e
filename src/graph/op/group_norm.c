/* group_norm.c — group normalization.
 *
 *     m = mean of x,  v = mean of (x - m)^2,  over the positions and channels of a group
 *     y = gain (x - m) / sqrt(v + epsilon) + bias
 *
 * Wu and He, Group Normalization, 2018, arXiv:1803.08494, equations 2 and 7.  Samples
 * are the first axis and channels the last.  Sums are taken in double.
 *
 * Operands: x, gain, bias.  Results: y, and m and v of each group: batch × groups. */

#include "graph/graph.h"
#include "graph/op/channels.h"

#include <assert.h>
#include <math.h>

static void shape(tally_graph *g, tally_node *y)
{
    const tally_group_norm_options *o = y->options;
    const tally_shape *x = &y->x[0]->shape;
    size_t channels = tally_channels_of(x);

    if (x->count < 2 || channels % o->groups > 0) {
        tally_graph_refuse(g, TALLY_MISMATCH,
                           "%zu channels are not divisible into %zu groups", channels,
                           o->groups);
        return;
    }
    y[0].shape = *x;
    y[1].shape = (tally_shape){
        .count = 2, .size = {x->size[0], o->groups},
             .set = x->set
    };
    y[2].shape = y[1].shape;
}

/* mean, v <- the moments of the sample whose sums are in r.  by: as
 * tally_channels_normalise expects. */
static void find_moments(const tally_call *c, const tally_channels *r, size_t positions,
                         tally_real *mean, tally_real *v)
{
    const tally_group_norm_options *o = c->options;
    const size_t each = r->count / o->groups;
    const double count = (double)(positions * each);

    for (size_t k = 0; k < o->groups; k++) {
        double sum = 0, squares = 0;

        for (size_t i = k * each; i < (k + 1) * each; i++) {
            sum += r->sum[i];
            squares += r->sum[r->count + i];
        }
        double m = sum / count, variance = squares / count - m * m;
        if (variance < 0) variance = 0; /* a rounding error */
        double scale = 1 / sqrt(variance + o->epsilon);

        if (mean) mean[k] = (tally_real)m;
        if (v) v[k] = (tally_real)variance;
        for (size_t i = k * each; i < (k + 1) * each; i++) {
            r->by[0][i] = (tally_real)m;
            r->by[1][i] = (tally_real)((double)c->x[1]->at[i] * scale);
            r->by[2][i] = c->x[2]->at[i];
            r->by[3][i] = 0; /* unused */
        }
    }
}

static void normalize_samples(const void *call, size_t part, size_t first, size_t end)
{
    const tally_call *c = call;
    const tally_group_norm_options *o = c->options;
    const size_t rows = c->x[0]->shape.size[0], n = rows ? c->x[0]->count / rows : 0;
    const tally_channels r = tally_channels_workspace(c, part);
    tally_real *y = c->y[0]->at, *mean = c->y[1]->at, *v = c->y[2]->at;

    assert(r.count > 0);
    for (size_t i = first; i < end; i++) {
        const tally_real *x = c->x[0]->at + i * n;

        tally_channels_sum(&r, (tally_terms){x, x, NULL, NULL}, n);
        find_moments(c, &r, n / r.count, mean ? mean + i * o->groups : NULL,
                     v ? v + i * o->groups : NULL);
        tally_channels_repeat(&r);
        if (y) tally_channels_normalise(&r, x, n, y + i * n);
    }
}

static tally_status run(const tally_call *c)
{
    tally_share_parts(c->x[0]->shape.size[0], tally_sample_parts(c), normalize_samples,
                      c);
    return TALLY_OK;
}

static size_t workspace_bytes(const tally_call *c)
{
    return tally_sample_parts(c) * tally_channels_bytes(c);
}

static void gradient(tally_graph *g, tally_node *y, tally_node *const *dy,
                     tally_node **dx)
{
    tally_node *x[] = {y->x[0], y->x[1], y + 1, y + 2, dy[0]};

    if (dy[1] || dy[2]) {
        tally_graph_refuse(g, TALLY_UNSUPPORTED,
                           "the statistics of group_norm have no derivative");
        return;
    }
    tally_node *to = tally_apply(g, &tally_op_group_norm_back, y->options, 5, x);
    for (size_t i = 0; i < 3; i++)
        dx[i] = to + i;
}

static void define(tally_graph *g, const tally_node *y, tally_node **to)
{
    const tally_group_norm_options *o = y->options;
    const size_t channels = tally_channels_of(&y->x[0]->shape);
    const unsigned group = TALLY_SIZE(1) | TALLY_SIZE(3);
    tally_shape parted = {
        .count = 4,
        .size = {y->shape.size[0],
                 tally_shape_values(&y->shape) / y->shape.size[0] / channels, o->groups,
                 channels / o->groups},
        .set = y->shape.set
    };
    tally_node *x = tally_reshape(g, y->x[0], parted);
    tally_node *mean = tally_mean_over(g, x, group), *c = tally_sub(g, x, mean);
    tally_node *v = tally_mean_over(g, tally_mul(g, c, c), group);
    tally_node *scale = tally_power(g, tally_plus(g, v, o->epsilon), -0.5);
    tally_node *even = tally_reshape(g, tally_mul(g, c, scale), y->shape);

    to[0] = tally_add(g, tally_mul(g, even, y->x[1]), y->x[2]);
    to[1] = tally_reshape(g, mean, y[1].shape);
    to[2] = tally_reshape(g, v, y[2].shape);
}

const tally_operation tally_op_group_norm = {
    .about = {.name = "group_norm",
              .brief = "group normalization",
              .options_size = sizeof(tally_group_norm_options)},
    .results = 3,
    .shape = shape,
    .run = run,
    .gradient = gradient,
    .define = define,
    .room = workspace_bytes,
};
