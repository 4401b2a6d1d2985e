/* max_pool.c — max pooling in each channel.
 *
 *     y[i][c] = max over taps k of x[i stride + k][c]
 *
 * Zhou and Chellappa, Computation of optical flow using a neural network, 1988.  No
 * weights.  Padding is never the maximum. */

#include "graph/op/op.h"
#include "model/layer/sliding.h"

typedef struct max_pool {
    tally_sizes size, stride, pad;
} max_pool;

static const tally_option options[] = {
    TALLY_OPTION(SIZES, max_pool, size, "2", "[1, 65535]",
                 "window size: one number, or height x width as in 3x5"),
    TALLY_OPTION(SIZES, max_pool, stride, "none", "[1, 65535]",
                 "stride of the window; none: its size"),
    TALLY_OPTION(SIZES, max_pool, pad, "0", "[0, 65535]",
                 "padding around the image; less than the window size"),
    TALLY_END,
};

static tally_status find_window(const tally_layer *l, tally_sliding *s)
{
    const max_pool *o = l->options;

    return tally_layer_slide(
        l, (tally_sliding_sizes){&o->size, &o->stride, &o->pad, NULL}, s);
}

static tally_status shape(tally_layer *l, tally_layout *layout)
{
    tally_sliding s;

    (void)layout;
    TALLY_TRY(find_window(l, &s));
    l->to = tally_rows_of(
        3, (size_t[]){tally_sliding_out(&s, 0), tally_sliding_out(&s, 1), s.channels});
    return TALLY_OK;
}

static tally_node *define(const tally_layer *l, tally_graph *g, tally_node *const *x,
                          tally_node *const *w)
{
    tally_max_pool_options o = {.has_relu = 0};

    (void)w;
    find_window(l, &o.sliding); /* shape has checked it */
    return tally_apply(g, &tally_op_max_pool, &o, 1, x);
}

const tally_layer_ops tally_layer_max_pool = {
    .about = {.name = "max_pool",
              .brief = "max pooling",
              .paper = "Zhou and Chellappa 1988",
              .options = options,
              .options_size = sizeof(max_pool)},
    .shape = shape,
    .define = define,
    .takes_pictures = true,
};
