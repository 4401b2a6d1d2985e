/* sigmoid.c — logistic sigmoid, 1 / (1 + exp(-x)).
 *
 *     y = 1 / (1 + e^-x),  dx = dy y (1 - y)
 *
 * Rumelhart, Hinton and Williams, Learning representations by back-propagating errors,
 * 1986.  No weights.  Where e^-x overflows, y is 0, as it should be. */

#include "model/layer/activation.h"

static tally_activation activation_of(const tally_layer *l)
{
    (void)l;
    return (tally_activation){.kind = TALLY_ACTIVATION_SIGMOID};
}

const tally_layer_ops tally_layer_sigmoid = {
    .about = {.name = "sigmoid",
              .brief = "logistic sigmoid, 1 / (1 + exp(-x))",
              .paper = "Rumelhart et al. 1986"},
    ACTIVATION_FUNCTIONS,
    .in_place = true,
};
