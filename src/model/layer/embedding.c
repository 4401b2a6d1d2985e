/* embedding.c — a token embedding, with an optional learned position embedding.
 *
 *     y[t] = scale W[x[t]] + P[t] + S[segment of t]          W: tokens × width
 *
 * Bengio et al., A Neural Probabilistic Language Model, 2003; learned positions:
 * Gehring et al., Convolutional Sequence to Sequence Learning, 2017, arXiv:1705.03122,
 * section 3.1.  The output layer may be tied to W: see linear.c. */

#include "data/labeled/padded.h"
#include "graph/op/op.h"
#include "model/net.h"

#include <math.h>

typedef struct embedding {
    uint64_t tokens, width, context, first_position, segments;
    bool places;
    double deviation, scale, padding;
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
    TALLY_OPTION(
        COUNT, embedding, first_position, "0", "[0, 65536]",
        "further rows at the start of the position embedding, which RoBERTa skips"),
    TALLY_OPTION(COUNT, embedding, segments, "0", "[0, 65536]",
                 "rows of an embedding that tells the texts of a pair apart; 0: none"),
    TALLY_OPTION(REAL, embedding, scale, "1", "(0, inf)",
                 "factor of the token embedding"),
    TALLY_OPTION(REAL, embedding, padding, NULL, "[0, 16777216]",
                 "a token id whose embedding is not trained, as PyTorch's padding_idx"),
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
    if (o->segments && !(l->net && l->net->has_example_labels))
        return TALLY_FAIL(MISMATCH, "layer %s: segments needs data labeled_text",
                          l->name);
    l->to = tally_rows_of(2, (size_t[]){l->in, width});
    TALLY_TRY(tally_layer_tensor(l, layout, "weight", TALLY_WEIGHT, 2,
                                 (size_t[]){(size_t)o->tokens, width}));
    if (o->places)
        TALLY_TRY(
            tally_layer_tensor(l, layout, "places", TALLY_WEIGHT, 2,
                               (size_t[]){places + (size_t)o->first_position, width}));
    if (o->segments)
        TALLY_TRY(tally_layer_tensor(l, layout, "segments", TALLY_WEIGHT, 2,
                                     (size_t[]){(size_t)o->segments, width}));
    return TALLY_OK;
}

static tally_status init(const tally_layer *l, uint64_t seed, tally_real *w)
{
    const embedding *o = l->options;

    for (size_t i = 0; i < l->tensors; i++)
        tally_layer_draw(l, i, seed, o->deviation, w);
    return TALLY_OK;
}

static tally_node *look_up(tally_graph *g, tally_node *index, tally_node *table)
{
    return tally_apply(g, &tally_op_gather, NULL, 2, (tally_node *[]){index, table});
}

/* Returns y, but with a gradient of 0 where the token is `padding`. */
static tally_node *stop_padding(tally_graph *g, tally_node *tokens, tally_node *y,
                                double padding)
{
    tally_node *distance = tally_plus(g, tokens, -padding), *value = tally_stop(g, y);
    tally_node *is_other =
        tally_reshape(g, tally_positive(g, tally_mul(g, distance, distance)),
                      tally_rows_of(2, (size_t[]){tokens->shape.size[1], 1}));

    return tally_add(g, value, tally_mul(g, tally_sub(g, y, value), is_other));
}

static tally_node *add_positions(const tally_layer *l, tally_graph *g, tally_node *y,
                                 tally_node *table)
{
    const size_t first = (size_t)((const embedding *)l->options)->first_position;
    tally_node *positions = net_positions(l->net, g);

    if (positions && first) positions = tally_plus(g, positions, (double)first);
    if (positions) return tally_add(g, y, look_up(g, positions, table));
    if (table->shape.size[0] == l->in) return tally_add(g, y, table);
    return tally_add(g, y, tally_slice(g, table, 0, first, l->in));
}

static tally_node *define(const tally_layer *l, tally_graph *g, tally_node *const *x,
                          tally_node *const *w)
{
    const embedding *o = l->options;
    tally_node *tokens = x[0], *segments = NULL;

    if (l->net && l->net->has_example_labels) {
        segments = tally_positive(g, tally_plus(g, tokens, 0.5 - TALLY_SECOND_SEGMENT));
        tokens = tally_sub(g, tokens, tally_times(g, segments, TALLY_SECOND_SEGMENT));
    }
    tally_node *y = look_up(g, tokens, w[0]);

    if (!isnan(o->padding) && tally_graph_mode(g) == TALLY_TRAINS)
        y = stop_padding(g, tokens, y, o->padding);
    y = tally_times(g, y, o->scale);
    if (o->segments) y = tally_add(g, y, look_up(g, segments, w[l->tensors - 1]));
    return o->places ? add_positions(l, g, y, w[1]) : y;
}

const tally_layer_ops tally_layer_embedding = {
    .about = {.name = "embedding",
              .brief = "token embedding, with an optional learned position embedding",
              .paper = "Bengio et al. 2003",
              .options = options,
              .options_size = sizeof(embedding),
              .brings = "provides token_rows"},
    .shape = shape,
    .init = init,
    .define = define,
};
