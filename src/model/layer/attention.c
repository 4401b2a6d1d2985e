/* attention.c — causal multi-head self-attention.
 *
 *     (q, k, v) = W x + b,  each split into `heads` heads
 *     y = U attend(q, k, v) + c
 *
 * Vaswani et al., Attention Is All You Need, 2017, arXiv:1706.03762, section 3.2.
 * `rotary` applies rotary position embeddings to queries and keys: Su et al., 2021,
 * arXiv:2104.09864.  The operations are graph/op/attend.c and rotate.c. */

#include "graph/op/affine.h"
#include "graph/op/attend.h"
#include "model/layer/layer.h"

#include <string.h>

typedef struct attention {
    uint64_t heads;
    bool rotary;
    double deviation, out_deviation;
} attention;

static const tally_option options[] = {
    TALLY_OPTION(COUNT, attention, heads, "4", "[1, 65536]",
                 "number of attention heads; must divide the width"),
    TALLY_OPTION(FLAG, attention, rotary, "false", NULL,
                 "apply rotary position embeddings (RoPE) to queries and keys"),
    TALLY_OPTION(REAL, attention, deviation, "0.02", "(0, inf)",
                 "standard deviation of the initial query, key and value weights"),
    TALLY_OPTION(REAL, attention, out_deviation, "0.02", "(0, inf)",
                 "standard deviation of the initial output projection weights"),
    TALLY_END,
};

enum { IN, IN_BIAS, OUT, OUT_BIAS }; /* its tensors */

static tally_status shape(tally_layer *l, tally_layout *layout)
{
    const attention *o = l->options;
    size_t width = l->from.size[l->from.count - 1], heads = (size_t)o->heads;
    size_t all = 3 * width;

    if (l->from.count != 3)
        return TALLY_FAIL(MISMATCH,
                          "layer %s needs a sequence of vectors as input, such as the "
                          "output of embedding",
                          l->name);
    if (width % heads != 0 || (o->rotary && width / heads % 2 != 0))
        return TALLY_FAIL(
            OPTION, "layer %s: %zu heads do not divide a width of %zu%s", l->name,
            heads, width,
            o->rotary ? " into heads of even width, which rotary=true needs" : "");
    l->to = l->from;
    TALLY_TRY(tally_layer_tensor(l, layout, "weight", TALLY_WEIGHT, 2,
                                 (size_t[]){all, width}));
    TALLY_TRY(tally_layer_tensor(l, layout, "bias", TALLY_BIAS, 1, &all));
    TALLY_TRY(tally_layer_tensor(l, layout, "out_weight", TALLY_WEIGHT, 2,
                                 (size_t[]){width, width}));
    TALLY_TRY(tally_layer_tensor(l, layout, "out_bias", TALLY_BIAS, 1, &width));
    return TALLY_OK;
}

static tally_status init(const tally_layer *l, uint64_t seed, tally_real *w)
{
    const attention *o = l->options;

    memset(w + l->span.first, 0, l->span.count * sizeof *w); /* biases stay 0 */
    tally_layer_draw(l, IN, seed, o->deviation, w);
    tally_layer_draw(l, OUT, seed, o->out_deviation, w);
    return TALLY_OK;
}

/* Four projections, and the causal half of two multiplications over all positions. */
static double flops(const tally_layer *l, size_t batch)
{
    double width = (double)l->from.size[2], length = (double)l->from.size[1];

    return 6 * (double)batch * (double)l->in * (4 * width + length);
}

static tally_node *define(const tally_layer *l, tally_graph *g, tally_node *const *x,
                          tally_node *const *w)
{
    const attention *o = l->options;
    size_t width = l->from.size[2], heads = (size_t)o->heads;
    tally_node *all = tally_affine(g, x[0], w[IN], w[IN_BIAS], false);

    if (o->rotary)
        all = tally_apply(
            g, &tally_op_rotate,
            &(tally_rotate_options){.head = width / heads, .count = 2 * width}, 1,
            &all);
    tally_node *y = tally_multiplying(g, &tally_op_attend,
                                      &(tally_attend_options){.heads = heads}, 1, &all);

    return tally_affine(g, y, w[OUT], w[OUT_BIAS], false);
}

const tally_layer_ops tally_layer_attention = {
    .about = {.name = "attention",
              .brief = "causal multi-head self-attention",
              .paper = "arXiv:1706.03762",
              .options = options,
              .options_size = sizeof(attention)},
    .shape = shape,
    .init = init,
    .flops = flops,
    .define = define,
};
