/* norm_relu.c — batch norm, an optional residual addition and ReLU in one pass.
 *
 *     y = max(0, gain (x - m) / sqrt(v + epsilon) + bias + z)
 *
 * He et al., Deep Residual Learning for Image Recognition, 2015, arXiv:1512.03385,
 * figure 2, where a block ends in these three.  m, v and the count come from
 * batch_norm.c, which then need not write its first result.  The gradient of x includes
 * the paths through m and v.
 *
 * Operands: x, gain, bias, m, v, count, and optionally z. */

#include "graph/op/channels.h"

#include <math.h>

enum { X, GAIN, BIAS, MEAN, VARIANCE, COUNT, OTHER };

/* by: the mean, gain / standard deviation, bias. */
static void find_factors(const tally_call *c, const tally_channels *r)
{
    const tally_batch_norm_options *o = c->options;

    for (size_t i = 0; i < r->count; i++) {
        double deviation = sqrt((double)c->x[VARIANCE]->at[i] + o->epsilon);

        r->by[0][i] = c->x[MEAN]->at[i];
        r->by[1][i] = (tally_real)((double)c->x[GAIN]->at[i] / deviation);
        r->by[2][i] = c->x[BIAS]->at[i];
        r->by[3][i] = 0;
    }
}

TALLY_INLINE void rectify(const tally_real *x, const tally_real *z, size_t n,
                          tally_real *const by[4], tally_real *y)
{
    for (size_t i = 0; i < n; i += TALLY_LANES) {
        size_t left = n - i;
        tally_lanes v =
            tally_lanes_load(x + i, left) - tally_lanes_load(by[0] + i, left);

        v = v * tally_lanes_load(by[1] + i, left) + tally_lanes_load(by[2] + i, left);
        if (z) v += tally_lanes_load(z + i, left);
        tally_lanes_store(tally_lanes_choose(v <= 0, (tally_lanes){0}, v), y + i, left);
    }
}

static void rectify_strips(const tally_call *c, const tally_channels *r, size_t at,
                           size_t count)
{
    const tally_batch_norm_options *o = c->options;
    const tally_real *x = c->x[X]->at;
    tally_real *y = c->y[0]->at;

    for (size_t i = at; i < at + count; i += r->strip) {
        const size_t n = tally_min(at + count - i, r->strip);

        if (o->ending == TALLY_ENDS_IN_SUM)
            rectify(x + i, c->x[OTHER]->at + i, n, r->by, y + i);
        else
            rectify(x + i, NULL, n, r->by, y + i);
    }
}

static tally_status run(const tally_call *c)
{
    const tally_channels r = tally_channels_workspace(c, 0);

    find_factors(c, &r);
    tally_share_strips(c, &r, rectify_strips);
    return TALLY_OK;
}

static void gradient(tally_graph *g, tally_node *y, tally_node *const *dy,
                     tally_node **dx)
{
    const tally_batch_norm_options *o = y->options;
    tally_node *x[] = {y->x[X],     y->x[GAIN], y->x[MEAN], y->x[VARIANCE],
                       y->x[COUNT], dy[0],      y};
    tally_node *to = tally_apply(g, &tally_op_batch_norm_back, o, 7, x);

    for (size_t i = X; i <= BIAS; i++)
        dx[i] = to + i;
    if (o->ending == TALLY_ENDS_IN_SUM) dx[OTHER] = to + 3;
}

static void define(tally_graph *g, const tally_node *y, tally_node **to)
{
    tally_batch_norm_options o = *(const tally_batch_norm_options *)y->options;
    bool adds = o.ending == TALLY_ENDS_IN_SUM;

    o.ending = TALLY_ENDS_ALONE;
    tally_node *norm = tally_apply(g, &tally_op_batch_norm, &o, 3, y->x);

    to[0] = tally_relu(g, adds ? tally_add(g, norm, y->x[OTHER]) : norm);
}

const tally_operation tally_op_norm_relu = {
    .about = {.name = "norm_relu",
              .brief = "batch norm, addition and relu in one pass",
              .options_size = sizeof(tally_batch_norm_options)},
    .run = run,
    .gradient = gradient,
    .define = define,
    .room = tally_channels_bytes,
    .over = {TALLY_SIZE(X) | TALLY_SIZE(OTHER)},
};
