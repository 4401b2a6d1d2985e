/* adabound.c — Adam whose rates end as the one rate of SGD.
 *
 *     the step of bounds.c over v
 *
 * Luo, Xiong, Liu and Sun, Adaptive Gradient Methods with Dynamic Bound of Learning
 * Rate, 2019, arXiv:1902.09843, Algorithm 2, as in its authors' code.
 * State: 2 vectors.  Elementwise. */

#include "optim/optimizer/bounds.h"
#include "optim/optimizer/rule.h"
#include "optim/optimizer/two_moments.h"

const tally_rule_ops tally_rule_adabound = {
    .about = {.name = "adabound",
              .brief = "AdaBound: Adam with step-size bounds that converge to SGD",
              .paper = "arXiv:1902.09843",
              .options = tally_bounds_options,
              .options_size = sizeof(tally_bounds),
              .slots = tally_two_moments_slots,
              .brings = "rate=0.001\nprovides derived_rate adam_steps ends_as_sgd"},
    .apply = tally_bounds_apply,
};
