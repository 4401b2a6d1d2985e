/* amsbound.c — AdaBound that never forgets how large a gradient was.
 *
 *     h <- max(h, v),  then the step of bounds.c over h
 *
 * Luo, Xiong, Liu and Sun, Adaptive Gradient Methods with Dynamic Bound of Learning
 * Rate, 2019, arXiv:1902.09843, Algorithm 3, as in its authors' code.
 * State: 3 vectors.  Elementwise. */

#include "optim/optimizer/bounds.h"
#include "optim/optimizer/rule.h"

static const tally_slot slots[] = {
    {"m", TALLY_SHARED, TALLY_EACH_WEIGHT},
    {"v", TALLY_SHARED, TALLY_EACH_WEIGHT},
    {"h", TALLY_SHARED, TALLY_EACH_WEIGHT},
    TALLY_END
};

const tally_rule_ops tally_rule_amsbound = {
    .about = {.name = "amsbound",
              .brief =
                  "AMSBound: AdaBound with the running maximum of the second moment", .paper = "arXiv:1902.09843",
              .options = tally_bounds_options,
              .options_size = sizeof(tally_bounds),
              .slots = slots,
              .brings = "rate=0.001\nprovides derived_rate adam_steps ends_as_sgd"},
    .apply = tally_bounds_apply,
};
