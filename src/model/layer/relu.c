/* relu.c — rectified linear unit, max(x, 0).
 *
 *     y = max(x, 0),  dx = dy where y > 0, else 0
 *
 * Nair and Hinton, Rectified Linear Units Improve Restricted Boltzmann Machines, 2010.
 * No weights.  A NaN passes through, so that divergence stays visible. */

#include "model/layer/activation.h"

static tally_real slope_of(const tally_layer *l)
{
    (void)l;
    return 0;
}

static tally_activation activation_of(const tally_layer *l)
{
    (void)l;
    return (tally_activation){.kind = TALLY_ACTIVATION_RELU};
}

const tally_layer_ops tally_layer_relu = {
    .about = {.name = "relu",
              .brief = "rectified linear unit, max(x, 0)",
              .paper = "Nair and Hinton 2010"},
    ACTIVATION_FUNCTIONS,
    .in_place = true,
    .slope = slope_of,
};
