/* step.c — step function: 1 for positive inputs, else 0; its gradient is zero.
 *
 *     y = 1 where x > 0, else 0;  dx = 0
 *
 * McCulloch and Pitts, A Logical Calculus of the Ideas Immanent in Nervous Activity, 1943.
 * It suits methods that need no gradient: trainer admm, which solves for x, and estimator
 * zeroth, which uses only loss values. */

#include "model/layer/activation.h"

static tally_activation activation_of(const tally_layer *l)
{
    (void)l;
    return (tally_activation){.kind = TALLY_ACTIVATION_STEP};
}

const tally_layer_ops tally_layer_step = {
    .about =
        {.name = "step",
                .brief =
             "step function: 1 for positive inputs, else 0; its gradient is zero", //
         .paper = "McCulloch and Pitts 1943",
                .brings = "provides unit_step"},
    ACTIVATION_FUNCTIONS,
    .in_place = true,
    .flat = true,
};
