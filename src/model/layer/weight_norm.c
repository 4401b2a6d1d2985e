/* weight_norm.c — a fully connected layer with weight normalization.
 *
 *     y = x W^T + b,   W[o] = g[o] v[o] / |v[o]|        v: out × in, g and b: out
 *
 * Salimans and Kingma, Weight Normalization: A Simple Reparameterization to Accelerate
 * Training of Deep Neural Networks, 2016, arXiv:1602.07868, equation 2.  It starts with
 * g = |v|, without the data-dependent initialization of their section 3.  d = out (in +
 * 2). */

#include "model/layer/init.h"
#include "model/layer/layer.h"

#include <math.h>

typedef struct weight_norm {
    uint64_t out;
    int init;
} weight_norm;

static const tally_option options[] = {
    TALLY_OPTION(COUNT, weight_norm, out, "1", "[1, 2147483647]",
                 "number of output features"),
    TALLY_OPTION(CHOICE, weight_norm, init, "he", TALLY_INIT_WORDS,
                 "weight initialization"),
    TALLY_END,
};

enum { DIRECTION, LENGTH, BIAS };

static tally_status shape(tally_layer *l, tally_layout *layout)
{
    const weight_norm *o = l->options;

    l->out = (size_t)o->out;
    TALLY_TRY(tally_layer_tensor(l, layout, "direction", TALLY_WEIGHT, 2,
                                 (size_t[]){l->out, l->in}));
    TALLY_TRY(tally_layer_tensor(l, layout, "length", TALLY_GAIN, 1, &l->out));
    return tally_layer_tensor(l, layout, "bias", TALLY_BIAS, 1, &l->out);
}

static tally_status init(const tally_layer *l, uint64_t seed, tally_real *w)
{
    const weight_norm *o = l->options;
    tally_real *v = w + l->span.first, *length = v + l->out * l->in;

    tally_init_layer(l, (tally_init)o->init, seed, (tally_fans){l->in, l->out}, l->out,
                     w);
    for (size_t i = 0; i < l->out; i++) {
        double sum = 0;

        for (size_t k = 0; k < l->in; k++)
            sum += (double)v[i * l->in + k] * (double)v[i * l->in + k];
        length[i] = (tally_real)sqrt(sum);
    }
    return TALLY_OK;
}

static tally_node *define(const tally_layer *l, tally_graph *g, tally_node *const *x,
                          tally_node *const *w)
{
    tally_node *v = w[DIRECTION];
    tally_node *square = tally_sum_over(g, tally_mul(g, v, v), TALLY_LAST);
    tally_node *length =
        tally_reshape(g, w[LENGTH], tally_shape_of(2, (size_t[]){l->out, 1}));
    tally_node *scale = tally_mul(g, length, tally_power(g, square, -0.5));
    tally_node *rows = tally_layer_rows(l, g, x[0]);

    return tally_add(g, tally_matmul_nt(g, rows, tally_mul(g, v, scale)), w[BIAS]);
}

const tally_layer_ops tally_layer_weight_norm = {
    .about = {.name = "weight_norm",
              .brief = "fully connected layer with weight normalization",
              .paper = "arXiv:1602.07868",
              .options = options,
              .options_size = sizeof(weight_norm)},
    .shape = shape,
    .init = init,
    .flops = tally_layer_dense_flops,
    .define = define,
};
