/* avg_pool.c — average pooling in each channel.
 *
 *     y[i][c] = (sum over taps k of x[i stride + k][c]) / taps
 *
 * LeCun et al., Gradient-Based Learning Applied to Document Recognition, 1998.
 * No weights. */

#include "graph/op/op.h"
#include "model/layer/sliding.h"

typedef struct avg_pool {
    tally_sizes size, stride, pad;
    bool inside;
} avg_pool;

static const tally_option options[] = {
    TALLY_OPTION(SIZES, avg_pool, size, "2", "[0, 65535]",
                 "window size: one number, or height x width; 0: the whole image"),
    TALLY_OPTION(SIZES, avg_pool, stride, "none", "[1, 65535]",
                 "stride of the window; none: its size"),
    TALLY_OPTION(SIZES, avg_pool, pad, "0", "[0, 65535]",
                 "zero padding around the image; less than the window size"),
    TALLY_OPTION(FLAG, avg_pool, inside, "false", NULL,
                 "exclude the padding from the mean"),
    TALLY_END,
};

static tally_status find_window(const tally_layer *l, tally_sliding *s)
{
    const avg_pool *o = l->options;
    tally_sizes size = o->size;

    for (size_t i = 0; i < size.count; i++)
        if (size.at[i] == 0)
            size = (tally_sizes){
                .count = 2, .at[0] = l->from.size[1], .at[1] = l->from.size[2]};
    return tally_layer_slide(l, (tally_sliding_sizes){&size, &o->stride, &o->pad, NULL},
                             s);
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
    const avg_pool *o = l->options;
    tally_avg_pool_options pool = {.inside = o->inside};

    (void)w;
    find_window(l, &pool.sliding); /* shape has checked it */
    return tally_apply(g, &tally_op_avg_pool, &pool, 1, x);
}

const tally_layer_ops tally_layer_avg_pool = {
    .about = {.name = "avg_pool",
              .brief = "average pooling",
              .paper = "LeCun et al. 1998",
              .options = options,
              .options_size = sizeof(avg_pool)},
    .shape = shape,
    .define = define,
    .takes_pictures = true,
};
