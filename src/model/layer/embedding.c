/* embedding.c — a token embedding, with an optional learned position embedding.
 *
 *     y[t] = W[x[t]] + P[t]                                  W: tokens × width
 *
 * Bengio et al., A Neural Probabilistic Language Model, 2003; learned positions:
 * Gehring et al., Convolutional Sequence to Sequence Learning, 2017, arXiv:1705.03122,
 * section 3.1.  The output layer may be tied to W: see linear.c. */

#include "graph/op/op.h"
#include "model/net.h"

typedef struct embedding {
    uint64_t tokens, width, context;
    bool places;
    double deviation;
} embedding;

static const tally_option options[] = {
    TALLY_OPTION(COUNT, embedding, tokens, "256", "[1, 16777216]",
                 "vocabulary size; token ids start at 0"),
    TALLY_OPTION(COUNT, embedding, width, "128", "[1, 2147483647]",
                 "embedding dimension"),
    TALLY_OPTION(FLAG, embedding, places, "true", NULL,
                 "add a learned position embedding"),
    TALLY_OPTION(REAL, embedding, deviation, "0.02", "(0, inf)",
                 "standard deviation of the initial embeddings"),
    TALLY_OPTION(
        COUNT, embedding, context, "0", "[0, 2147483647]",
        "positions in the position embedding; 0: the sequence length of the data"),
    TALLY_END,
};

static tally_status shape(tally_layer *l, tally_layout *layout)
{
    const embedding *o = l->options;
    const size_t length =
        l->net && l->net->packed_length ? l->net->packed_length : l->in;
    const size_t width = (size_t)o->width,
                 places = o->context ? (size_t)o->context : length;

    if (l->from.count != 2)
        return TALLY_FAIL(MISMATCH,
                          "layer %s needs a flat sequence of token ids as input, not "
                          "images",
                          l->name);
    if (o->places && length > places)
        return TALLY_FAIL(
            MISMATCH,
            "layer %s has position embeddings for %zu tokens, but the data "
            "has a sequence length of %zu; set --data.length %zu",
            l->name, places, length, places);
    l->to = tally_rows_of(2, (size_t[]){l->in, width});
    TALLY_TRY(tally_layer_tensor(l, layout, "weight", TALLY_WEIGHT, 2,
                                 (size_t[]){(size_t)o->tokens, width}));
    if (o->places)
        TALLY_TRY(tally_layer_tensor(l, layout, "places", TALLY_WEIGHT, 2,
                                     (size_t[]){places, width}));
    return TALLY_OK;
}

static tally_status init(const tally_layer *l, uint64_t seed, tally_real *w)
{
    const embedding *o = l->options;

    tally_layer_draw(l, 0, seed, o->deviation, w);
    if (o->places) tally_layer_draw(l, 1, seed, o->deviation, w);
    return TALLY_OK;
}

static tally_node *look_up(tally_graph *g, tally_node *index, tally_node *table)
{
    return tally_apply(g, &tally_op_gather, NULL, 2, (tally_node *[]){index, table});
}

static tally_node *define(const tally_layer *l, tally_graph *g, tally_node *const *x,
                          tally_node *const *w)
{
    const embedding *o = l->options;
    tally_node *y = look_up(g, x[0], w[0]), *positions = net_positions(l->net, g);

    if (!o->places) return y;
    if (positions) return tally_add(g, y, look_up(g, positions, w[1]));
    if (w[1]->shape.size[0] == l->in) return tally_add(g, y, w[1]);
    return tally_add(g, y, tally_slice(g, w[1], 0, 0, l->in));
}

const tally_layer_ops tally_layer_embedding = {
    .about = {.name = "embedding",
              .brief = "token embedding, with an optional learned position embedding",
              .paper = "Bengio et al. 2003",
              .options = options,
              .options_size = sizeof(embedding)},
    .shape = shape,
    .init = init,
    .define = define,
};
