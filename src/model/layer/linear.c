/* linear.c — a fully connected layer applied to each position of a sequence.
 *
 *     y[t] = W x[t] + b        W: out × width of x,  shared by all positions t
 *     y[t] = gelu(W x[t] + b)  with `gelu`: fused, which is faster
 *     y[t] = cap tanh(W (scale x[t]) / cap)   the logits of some language models
 *
 * With `tied`, W is the table of an earlier embedding and there is no b: Press and
 * Wolf, Using the Output Embedding to Improve Language Models, 2017,
 * arXiv:1608.05859. */

#include "model/layer/projection.h"

typedef struct linear {
    uint64_t out;
    bool bias, gelu;
    double deviation, scale, cap;
    char *tied;
} linear;

static const tally_option options[] = {
    TALLY_OPTION(COUNT, linear, out, "1", "[1, 2147483647]",
                 "number of output features per position"),
    TALLY_OPTION(FLAG, linear, bias, "true", NULL, "add a bias"),
    TALLY_OPTION(FLAG, linear, gelu, "false", NULL, "apply a fused GELU; needs a bias"),
    TALLY_OPTION(REAL, linear, deviation, "0.02", "(0, inf)",
                 "standard deviation of the initial weights"),
    TALLY_OPTION(TEXT, linear, tied, NULL, NULL,
                 "tie the weights to an earlier embedding, such as "
                 "embedding1, which then sets `out`"),
    TALLY_OPTION(REAL, linear, scale, "1", "(0, inf)", "factor of the input"),
    TALLY_OPTION(REAL, linear, cap, "0", "[0, inf)",
                 "soft-capping: an output y becomes cap tanh(y / cap); 0: none"),
    TALLY_END,
};

static tally_status shape_tied(tally_layer *l, const linear *o, size_t width)
{
    const tally_tensor *t;

    TALLY_TRY(tally_layer_shares(l, o->tied, "weight", &t));
    if (t->dimensions != 2 || t->shape[1] != width)
        return TALLY_FAIL(MISMATCH,
                          "layer %s: the vectors of %s have %zu values, but the input "
                          "has %zu",
                          l->name, o->tied, t->shape[t->dimensions - 1], width);
    l->to = l->from;
    l->to.size[l->to.count - 1] = t->shape[0];
    return TALLY_OK;
}

static tally_status shape(tally_layer *l, tally_layout *layout)
{
    const linear *o = l->options;
    size_t out = (size_t)o->out, width = l->from.size[l->from.count - 1];

    if (o->gelu && (o->tied || !o->bias))
        return TALLY_FAIL(OPTION,
                          "layer %s: gelu=true needs bias=true and untied weights; "
                          "add a separate gelu layer instead",
                          l->name);
    if (o->tied) return shape_tied(l, o, width);
    l->to = l->from;
    l->to.size[l->to.count - 1] = out;
    return tally_projection_add(l, layout, "", (size_t[]){out, width}, o->bias);
}

static tally_status init(const tally_layer *l, uint64_t seed, tally_real *w)
{
    const linear *o = l->options;

    tally_layer_init_by_kind(l, seed, o->deviation, o->deviation, w);
    return TALLY_OK;
}

static double flops(const tally_layer *l, size_t batch)
{
    return 6 * (double)batch * (double)l->in * (double)l->to.size[l->to.count - 1];
}

static tally_node *define(const tally_layer *l, tally_graph *g, tally_node *const *x,
                          tally_node *const *w)
{
    const linear *o = l->options;
    bool plain = o->tied || !o->bias;
    tally_node *y = o->scale != 1 ? tally_times(g, x[0], o->scale) : x[0];

    y = plain ? tally_matmul_nt(g, y, w[0]) : tally_affine(g, y, w[0], w[1], o->gelu);
    return tally_soft_cap(g, y, o->cap);
}

const tally_layer_ops tally_layer_linear = {
    .about = {.name = "linear",
              .brief = "fully connected layer applied to each position of a sequence",
              .paper = "",
              .options = options,
              .options_size = sizeof(linear)},
    .shape = shape,
    .init = init,
    .flops = flops,
    .define = define,
};
