/* embedding_bag.c — a fully connected layer for sparse input, with a row for each feature.
 *
 *     y = x T + b        T: in × out
 *
 * This is PyTorch's EmbeddingBag(mode="sum") with per-sample weights, and a bias.  As the
 * first layer it reads sparse batches (model/sparse); `define` is its form for a dense x. */

#include "model/layer/embedding_bag.h"

#include "model/net.h"

#include <string.h>

static const tally_option options[] = {
    TALLY_OPTION(COUNT, tally_embedding_bag, out, "1", "[1, 2147483647]",
                 "embedding dimension"),
    TALLY_OPTION(REAL, tally_embedding_bag, bound, "0.01", "[0, inf)",
                 "initial values are uniform in [-bound, bound)"),
    TALLY_END,
};

static tally_status shape(tally_layer *l, tally_layout *layout)
{
    l->out = (size_t)((const tally_embedding_bag *)l->options)->out;
    TALLY_TRY(tally_layer_tensor(l, layout, "table", TALLY_WEIGHT, 2,
                                 (size_t[]){l->in, l->out}));
    return tally_layer_tensor(l, layout, "bias", TALLY_BIAS, 1, &l->out);
}

static tally_status init(const tally_layer *l, uint64_t seed, tally_real *w)
{
    tally_embedding_bag_init(l, seed, (tally_span){0, l->in}, w + l->span.first);
    memset(w + l->span.first + l->in * l->out, 0, l->out * sizeof *w);
    return TALLY_OK;
}

static double flops(const tally_layer *l, size_t batch)
{
    const double inputs =
        l->net && l->reads[0] == 0 ? l->net->mean_entries : (double)l->in;

    return (l->span.first == 0 ? 4 : 6) * (double)batch * inputs * (double)l->out;
}

static tally_node *define(const tally_layer *l, tally_graph *g, tally_node *const *x,
                          tally_node *const *w)
{
    return tally_add(g, tally_matmul(g, tally_layer_rows(l, g, x[0]), w[0]), w[1]);
}

const tally_layer_ops tally_layer_embedding_bag = {
    .about =
        {.name = "embedding_bag",
                .brief =
             "fully connected layer for sparse input: a weighted sum of embeddings", //
         .paper = "arXiv:1607.01759",
                .options = options,
                .options_size = sizeof(tally_embedding_bag)},
    .shape = shape,
    .init = init,
    .flops = flops,
    .define = define,
};
