/* class_token.c — the embedded patches of an image as a sequence that starts with a learned token.
 *
 *     y = (token, x[1], ..., x[n]) + P                  P: a position embedding
 *
 * Dosovitskiy et al., An Image is Worth 16x16 Words, 2020, arXiv:2010.11929, equation 1. */

#include "model/layer/layer.h"

static tally_status shape(tally_layer *l, tally_layout *layout)
{
    const size_t width = l->from.size[l->from.count - 1];
    const size_t sizes[] = {l->in / width + 1, width};

    if (l->from.count < 3)
        return TALLY_FAIL(MISMATCH,
                          "layer %s needs an image or a sequence of vectors as input",
                          l->name);
    l->to = tally_rows_of(2, sizes);
    TALLY_TRY(tally_layer_tensor(l, layout, "token", TALLY_BIAS, 1, &width));
    return tally_layer_tensor(l, layout, "places", TALLY_WEIGHT, 2, sizes);
}

static tally_status init(const tally_layer *l, uint64_t seed, tally_real *w)
{
    tally_layer_draw(l, 0, seed, 0.02, w);
    tally_layer_draw(l, 1, seed, 0.02, w);
    return TALLY_OK;
}

static tally_node *define(const tally_layer *l, tally_graph *g, tally_node *const *x,
                          tally_node *const *w)
{
    const size_t length = l->to.size[1], width = l->to.size[2];
    tally_node *patches =
        tally_reshape(g, x[0], tally_rows_of(2, (size_t[]){length - 1, width}));
    tally_node *token = tally_reshape(g, w[0], tally_shape_of(2, (size_t[]){1, width}));

    return tally_add(g, tally_pad(g, patches, 1, 1, length),
                     tally_add(g, tally_pad(g, token, 0, 0, length), w[1]));
}

const tally_layer_ops tally_layer_class_token = {
    .about =
        {.name = "class_token",
                .brief =
             "puts a learned token before the patches, and adds a position embedding", //
         .paper = "arXiv:2010.11929"},
    .shape = shape,
    .init = init,
    .define = define,
};
