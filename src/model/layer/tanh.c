/* tanh.c — hyperbolic tangent.
 *
 *     y = tanh(x),  dx = dy (1 - y^2)
 *
 * LeCun et al., Efficient BackProp, 1998, section 4.4.  No weights. */

#include "model/layer/activation.h"

static tally_activation activation_of(const tally_layer *l)
{
    (void)l;
    return (tally_activation){.kind = TALLY_ACTIVATION_TANH};
}

const tally_layer_ops tally_layer_tanh = {
    .about = {.name = "tanh",
              .brief = "hyperbolic tangent",
              .paper = "LeCun et al. 1998"},
    ACTIVATION_FUNCTIONS,
    .in_place = true,
};
