/* leaky_relu.c — leaky ReLU: negative inputs are multiplied by a small slope.
 *
 *     y = x where x > 0, else slope x;  dx = dy where x > 0, else slope dy
 *
 * Maas, Hannun and Ng, Rectifier Nonlinearities Improve Neural Network Acoustic Models,
 * 2013, equation 2.  No weights; the slope is not learnt. */

#include "model/layer/activation.h"

typedef struct leaky_relu {
    double slope;
} leaky_relu;

static const tally_option options[] = {
    TALLY_OPTION(REAL, leaky_relu, slope, "0.01", "[0, 1]",
                 "slope for negative inputs"),
    TALLY_END,
};

static tally_real slope_of(const tally_layer *l)
{
    const leaky_relu *o = l->options;

    return (tally_real)o->slope;
}

static tally_activation activation_of(const tally_layer *l)
{
    return (tally_activation){TALLY_ACTIVATION_LEAKY_RELU, (double)slope_of(l)};
}

const tally_layer_ops tally_layer_leaky_relu = {
    .about = {.name = "leaky_relu",
              .brief = "leaky ReLU: negative inputs are multiplied by a small slope",
              .paper = "Maas et al. 2013",
              .options = options,
              .options_size = sizeof(leaky_relu)},
    ACTIVATION_FUNCTIONS,
    .in_place = true,
    .slope = slope_of,
};
