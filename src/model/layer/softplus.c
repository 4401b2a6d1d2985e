/* softplus.c — softplus, ln(1 + exp(x)): a smooth ReLU.
 *
 *     y = ln(1 + e^x),  dx = dy / (1 + e^-x)
 *
 * Dugas, Bengio, Belisle, Nadeau and Garcia, Incorporating Second-Order Functional
 * Knowledge for Better Option Pricing, 2000.  Computed as max(x, 0) + ln(1 + e^-|x|),
 * which neither overflows nor cancels.  No weights. */

#include "model/layer/activation.h"

static tally_activation activation_of(const tally_layer *l)
{
    (void)l;
    return (tally_activation){.kind = TALLY_ACTIVATION_SOFTPLUS};
}

const tally_layer_ops tally_layer_softplus = {
    .about = {.name = "softplus",
              .brief = "softplus, ln(1 + exp(x)): a smooth ReLU",
              .paper = "Dugas et al. 2000"},
    ACTIVATION_FUNCTIONS,
};
