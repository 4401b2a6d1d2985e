/* adam.c — a step by the mean gradient over its root mean square.
 *
 *     g <- g + l2 w,  then the two moments and the step of two_moments.c
 *
 * Kingma and Ba, Adam: A Method for Stochastic Optimization, 2015, arXiv:1412.6980.
 * epsilon is added after the corrected root, as in Algorithm 1.  Decay is coupled here:
 * it goes through both moments; adamw has the decoupled form.
 * State: 2 vectors.  Elementwise. */

#include "optim/optimizer/rule.h"
#include "optim/optimizer/two_moments.h"

#include <stddef.h>

static const tally_option options[] = {
    TALLY_BETA_OPTIONS,
    TALLY_EPSILON_OPTION,
    TALLY_OPTION(REAL, tally_two_moments, l2, "0", "[0, inf)",
                 "L2 penalty, added to the gradient"),
    TALLY_NU_OPTION,
    TALLY_END,
};

const tally_rule_ops tally_rule_adam = {
    .about =
        {.name = "adam",
                .brief = "Adam: adaptive estimates of the first and second moments",
                .paper = "arXiv:1412.6980",
                .options = options,
                .options_size = sizeof(tally_two_moments),
                .slots = tally_two_moments_slots,
                .brings =
             "rate=0.001\nprovides derived_rate adam_steps row_updates sparse_adam"},
    .apply = tally_two_moments_apply,
};
