/* swiglu.c — the gated feed-forward network of Llama, applied to each position.
 *
 *     y = down(silu(gate x) up x)                   gate, up: hidden × width
 *
 * Shazeer, GLU Variants Improve Transformer, 2020, arXiv:2002.05202, equation 6.  The gate
 * is graph/op/swiglu.c.  With GELU in the place of SiLU it is that paper's GEGLU. */

#include "kernels/vector/activation.h"
#include "model/layer/projection.h"

typedef struct swiglu {
    uint64_t hidden;
    bool bias, fused;
    int activation;
    double deviation, out_deviation;
} swiglu;

enum { SILU, GELU_TANH };

static const tally_option options[] = {
    TALLY_OPTION(COUNT, swiglu, hidden, "0", "[0, 2147483647]",
                 "number of hidden units; 0: 8/3 of the width, rounded up to a "
                 "multiple of 16"),
    TALLY_OPTION(FLAG, swiglu, bias, "false", NULL, "add a bias in each projection"),
    TALLY_OPTION(REAL, swiglu, deviation, "0.02", "(0, inf)",
                 "standard deviation of the initial gate and up weights"),
    TALLY_OPTION(REAL, swiglu, out_deviation, "0.02", "(0, inf)",
                 "standard deviation of the initial down weights"),
    TALLY_OPTION(CHOICE, swiglu, activation, "silu", "silu|gelu_tanh",
                 "of the gate: SiLU, or the tanh approximation of GELU as in Gemma"),
    TALLY_OPTION(FLAG, swiglu, fused, "false", NULL,
                 "one matrix for the gate and the up projection, as in Phi-3"),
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
    if (o->fused) {
        TALLY_TRY(tally_projection_add(l, layout, "gate_up_proj.",
                                       (size_t[]){2 * up[0], up[1]}, o->bias));
    } else {
        TALLY_TRY(tally_projection_add(l, layout, "gate_proj.", up, o->bias));
        TALLY_TRY(tally_projection_add(l, layout, "up_proj.", up, o->bias));
    }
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

static tally_node *apply_gate(const swiglu *o, tally_graph *g, tally_node *gate,
                              tally_node *up)
{
    const tally_activation gelu = {TALLY_ACTIVATION_GELU_TANH};

    if (o->activation == SILU)
        return tally_apply(g, &tally_op_swiglu, NULL, 2, (tally_node *[]){gate, up});
    return tally_mul(g, tally_apply(g, &tally_op_activation, &gelu, 1, &gate), up);
}

static tally_node *define(const tally_layer *l, tally_graph *g, tally_node *const *x,
                          tally_node *const *w)
{
    const swiglu *o = l->options;
    const size_t last = l->from.count - 1, hidden = hidden_of(l);
    tally_node *gate = tally_project(g, x[0], &w, o->bias);
    tally_node *up = o->fused ? tally_slice(g, gate, last, hidden, hidden)
                              : tally_project(g, x[0], &w, o->bias);

    if (o->fused) gate = tally_slice(g, gate, last, 0, hidden);
    return tally_project(g, apply_gate(o, g, gate, up), &w, o->bias);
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
