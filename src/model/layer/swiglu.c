/* swiglu.c — the gated feed-forward network of Llama, applied to each position.
 *
 *     y = down(silu(gate x) up x)                   gate, up: hidden × width
 *
 * Shazeer, GLU Variants Improve Transformer, 2020, arXiv:2002.05202, equation 6.  The gate
 * is graph/op/swiglu.c. */

#include "model/layer/projection.h"

typedef struct swiglu {
    uint64_t hidden;
    bool bias;
    double deviation, out_deviation;
} swiglu;

static const tally_option options[] = {
    TALLY_OPTION(COUNT, swiglu, hidden, "0", "[0, 2147483647]",
                 "number of hidden units; 0: 8/3 of the width, rounded up to a "
                 "multiple of 16"),
    TALLY_OPTION(FLAG, swiglu, bias, "false", NULL, "add a bias in each projection"),
    TALLY_OPTION(REAL, swiglu, deviation, "0.02", "(0, inf)",
                 "standard deviation of the initial gate and up weights"),
    TALLY_OPTION(REAL, swiglu, out_deviation, "0.02", "(0, inf)",
                 "standard deviation of the initial down weights"),
    TALLY_END,
};

static size_t width_of(const tally_layer *l)
{
    return l->from.size[l->from.count - 1];
}

static size_t hidden_of(const tally_layer *l)
{
    const swiglu *o = l->options;

    return o->hidden ? (size_t)o->hidden : (width_of(l) + 5) / 6 * 16;
}

static tally_status shape(tally_layer *l, tally_layout *layout)
{
    const swiglu *o = l->options;
    const size_t up[] = {hidden_of(l), width_of(l)}, down[] = {up[1], up[0]};

    l->to = l->from;
    TALLY_TRY(tally_projection_add(l, layout, "gate_proj.", up, o->bias));
    TALLY_TRY(tally_projection_add(l, layout, "up_proj.", up, o->bias));
    return tally_projection_add(l, layout, "down_proj.", down, o->bias);
}

static tally_status init(const tally_layer *l, uint64_t seed, tally_real *w)
{
    const swiglu *o = l->options;

    tally_layer_init_by_kind(l, seed, o->deviation, o->out_deviation, w);
    return TALLY_OK;
}

static double flops(const tally_layer *l, size_t batch)
{
    return 18 * (double)batch * (double)l->in * (double)hidden_of(l);
}

static tally_node *define(const tally_layer *l, tally_graph *g, tally_node *const *x,
                          tally_node *const *w)
{
    const swiglu *o = l->options;
    tally_node *gate = tally_project(g, x[0], &w, o->bias);
    tally_node *up = tally_project(g, x[0], &w, o->bias);
    tally_node *h =
        tally_apply(g, &tally_op_swiglu, NULL, 2, (tally_node *[]){gate, up});

    return tally_project(g, h, &w, o->bias);
}

const tally_layer_ops tally_layer_swiglu = {
    .about = {.name = "swiglu",
              .brief = "SwiGLU feed-forward network, applied to each position",
              .paper = "arXiv:2002.05202",
              .options = options,
              .options_size = sizeof(swiglu),
              .brings = "provides replaceable"},
    .shape = shape,
    .init = init,
    .flops = flops,
    .define = define,
};
