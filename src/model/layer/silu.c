/* silu.c — SiLU (swish) activation, x sigmoid(x).
 *
 *     y = x s,  s = 1 / (1 + e^-x),  dx = dy s (1 + x (1 - s))
 *
 * Elfwing, Uchibe and Doya, Sigmoid-Weighted Linear Units for Neural Network Function
 * Approximation in Reinforcement Learning, 2017, arXiv:1702.03118, equations 4 and 5.
 * No weights. */

#include "model/layer/activation.h"

static tally_activation activation_of(const tally_layer *l)
{
    (void)l;
    return (tally_activation){.kind = TALLY_ACTIVATION_SILU};
}

const tally_layer_ops tally_layer_silu = {
    .about = {.name = "silu",
              .brief = "SiLU (swish) activation, x sigmoid(x)",
              .paper = "arXiv:1702.03118"},
    ACTIVATION_FUNCTIONS,
};
