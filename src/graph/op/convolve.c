/* convolve.c — 2-D convolution, its input gradient and its weight gradient.
 *
 *     S(x, w, y) = sum of y[i][o] w[o][c][k] x[i + k][c]
 *
 * S is linear in each argument, so its derivative by one is computed from the other
 * two: by y it is the forward convolution, by x the input gradient, and by w the weight
 * gradient.  The gradients of each form are the other two forms, so one function gives
 * derivatives of any order.
 *
 * x: batch × height × width × channels.  w: out × channels / groups × size[0] ×
 * size[1].  y: batch × output height × output width × out.  A bias may follow x and w;
 * its gradient follows dw.  The kernels are in kernels/conv/conv.c. */

#include "graph/op/op.h"

enum { X = TALLY_CONV_DATA, W = TALLY_CONV_WEIGHTS, Y = TALLY_CONV_FORWARD };

/* The shape of argument `part` of S.  rows: the shape of an argument with a batch
 * axis. */
static tally_shape shape_of(const tally_conv *c, size_t part, const tally_shape *rows)
{
    const tally_sliding *s = &c->x;

    if (part == W)
        return tally_shape_of(
            4, (size_t[]){c->out, s->channels / c->groups, s->size[0], s->size[1]});
    if (part == X)
        return tally_rows_like(rows, 3, (size_t[]){s->in[0], s->in[1], s->channels});
    return tally_rows_like(
        rows, 3, (size_t[]){tally_sliding_out(s, 0), tally_sliding_out(s, 1), c->out});
}

static void shape(tally_graph *g, tally_node *y)
{
    const tally_convolve_options *o = y->options;

    (void)g;
    y[0].shape = shape_of(&o->conv, o->part, &y->x[o->part == X]->shape);
    y[1].shape = tally_shape_of(1, &o->conv.out);
}

static tally_status run(const tally_call *c)
{
    const tally_convolve_options *o = c->options;
    const tally_real *a = c->x[0]->at, *b = c->x[1]->at;
    const tally_real *bias = o->has_bias ? c->x[2]->at : NULL;
    tally_conv_batch rows = {c->x[o->part == X]->shape.size[0], c->room,
                             c->compute == TALLY_COMPUTE_BF16 ? tally_conv_bf16_mode()
                             : c->compute == TALLY_COMPUTE_INT16 ? TALLY_CONV_INT16
                                                                 : TALLY_CONV_PLAIN};

    switch ((tally_conv_part)o->part) {
    case TALLY_CONV_DATA:
        tally_conv_data(&o->conv, rows, a, b, c->y[0]->at);
        break;
    case TALLY_CONV_WEIGHTS:
        tally_conv_weights(&o->conv, rows, a, b, c->y[0]->at, c->y[1]->at);
        break;
    case TALLY_CONV_FORWARD:
        tally_conv_forward(&o->conv, rows, a, b, bias, c->y[0]->at);
        break;
    }
    return TALLY_OK;
}

static size_t room(const tally_call *c)
{
    const tally_convolve_options *o = c->options;

    return tally_conv_workspace(&o->conv) * sizeof(tally_real);
}

/* The derivative of S by argument `part`, from the others in of[].  bias may be
 * NULL. */
static tally_node *derive(tally_graph *g, const tally_conv *c, size_t part,
                          tally_node *const of[3], tally_node *bias)
{
    tally_convolve_options o = {*c, part, part == Y && bias};
    tally_node *x[] = {tally_rounded(g, of[part == X ? W : X]),
                       tally_rounded(g, of[part == Y ? W : Y]), bias};

    return tally_apply(g, &tally_op_convolve, &o, 2 + o.has_bias, x);
}

/* of[] <- the two operands of y, and `seed` instead of its result. */
static void arrange(const tally_node *y, tally_node *seed, tally_node *of[3])
{
    const tally_convolve_options *o = y->options;

    of[o->part] = seed;
    of[o->part == X ? W : X] = y->x[0];
    of[o->part == Y ? W : Y] = y->x[1];
}

static void gradient(tally_graph *g, tally_node *y, tally_node *const *dy,
                     tally_node **dx)
{
    const tally_convolve_options *o = y->options;
    size_t first = o->part == X ? W : X, second = o->part == Y ? W : Y;
    tally_node *of[3];

    arrange(y, dy[0], of);
    if (dy[0]) dx[0] = derive(g, &o->conv, first, of, NULL);
    if (dy[0]) dx[1] = derive(g, &o->conv, second, of, o->part == W ? dy[1] : NULL);
    if (!dy[0]) dx[1] = tally_spread(g, dy[1], y->x[1]->shape);
    if (o->has_bias) dx[2] = dx[1] + 1; /* the result after dw */
}

/* ---- the definition ---- */

/* A matrix with one row for each position of each image. */
static tally_node *flatten(tally_graph *g, tally_node *x, size_t positions,
                           size_t columns)
{
    tally_shape s = tally_rows_like(&x->shape, 1, &columns);

    s.size[0] *= positions;
    return tally_reshape(g, x, s);
}

/* One group by im2col.  P: the patches, positions × (taps × channels).
 *
 *     y = P W^T,  dx = fold(y W),  dw = y^T P                  W: w, channels last */
static tally_node *multiply(tally_graph *g, const tally_conv *c, size_t part,
                            tally_node *const of[3])
{
    const tally_sliding *s = &c->x;
    size_t down = tally_sliding_out(s, 0), across = tally_sliding_out(s, 1);
    size_t taps = s->size[0] * s->size[1], positions = down * across;
    const tally_shape *rows = &of[part == X ? Y : X]->shape;
    tally_shape matrix = tally_shape_of(2, (size_t[]){c->out, taps * s->channels});
    tally_node *patches = NULL, *w = NULL, *y = NULL;

    if (part != X)
        patches =
            flatten(g, tally_window_over(g, of[X], s, 0), positions, matrix.size[1]);
    if (part != W)
        w = tally_reshape(g, tally_permute(g, of[W], (size_t[]){0, 2, 3, 1}), matrix);
    if (part != Y) y = flatten(g, of[Y], positions, c->out);
    if (part == Y)
        return tally_reshape(g, tally_matmul_nt(g, patches, w), shape_of(c, Y, rows));
    if (part == X) {
        tally_shape seen =
            tally_rows_like(rows, 4, (size_t[]){down, across, taps, s->channels});
        return tally_fold(g, tally_reshape(g, tally_matmul(g, y, w), seen), s);
    }
    tally_shape last =
        tally_shape_of(4, (size_t[]){c->out, s->size[0], s->size[1], s->channels});
    return tally_permute(g, tally_reshape(g, tally_matmul_tn(g, y, patches), last),
                         (size_t[]){0, 3, 1, 2});
}

/* Each group is a separate convolution; their results are concatenated. */
static tally_node *multiply_groups(tally_graph *g, const tally_conv *c, size_t part,
                                   tally_node *const of[3])
{
    static const size_t axis[] = {[X] = 3, [W] = 0, [Y] = 3};
    const size_t count[] = {[X] = c->x.channels / c->groups,
                            [W] = c->out / c->groups,
                            [Y] = c->out / c->groups};
    tally_conv one = *c;
    tally_node *sum = NULL;

    one.groups = 1;
    one.x.channels = count[X];
    one.out = count[Y];
    for (size_t k = 0; k < c->groups; k++) {
        tally_node *own[3] = {NULL};

        for (size_t i = 0; i < 3; i++)
            if (i != part)
                own[i] = tally_slice(g, of[i], axis[i], k * count[i], count[i]);
        tally_node *y = tally_pad(g, multiply(g, &one, part, own), axis[part],
                                  k * count[part], c->groups * count[part]);
        sum = sum ? tally_add(g, sum, y) : y;
    }
    return sum;
}

static void define(tally_graph *g, const tally_node *y, tally_node **to)
{
    const tally_convolve_options *o = y->options;
    tally_node *of[3];

    arrange(y, NULL, of);
    to[0] = multiply_groups(g, &o->conv, o->part, of);
    if (o->has_bias) to[0] = tally_add(g, to[0], y->x[2]);
    if (o->part == W)
        to[1] = tally_reshape(
            g, tally_sum_over(g, of[Y], TALLY_SIZE(0) | TALLY_SIZE(1) | TALLY_SIZE(2)),
            tally_shape_of(1, &o->conv.out));
}

const tally_operation tally_op_convolve = {
    .about = {.name = "convolve",
              .brief = "2-D convolution, or its input or weight gradient",
              .options_size = sizeof(tally_convolve_options)},
    .results = 2,
    .shape = shape,
    .run = run,
    .room = room,
    .gradient = gradient,
    .define = define,
};
