/* amsbound.c — AdaBound that never forgets how large a gradient was.
 *
 *     h <- max(h, v),  then the step of bounds.c over h
 *
 * Luo, Xiong, Liu and Sun, Adaptive Gradient Methods with Dynamic Bound of Learning
 * Rate, 2019, arXiv:1902.09843, Algorithm 3, as in its authors' code.
 * State: 3 vectors.  Elementwise. */

#include "optim/optimizer/bounds.h"
#include "optim/optimizer/rule.h"

#include <stddef.h>

static const tally_option options[] = {
    TALLY_OPTION(REAL, tally_bounds, beta1, "0.9", "[0, 1)",
                 "decay rate of the first moment"),
    TALLY_OPTION(REAL, tally_bounds, beta2, "0.999", "[0, 1)",
                 "decay rate of the second moment"),
    TALLY_OPTION(REAL, tally_bounds, epsilon, "1e-8", "(0, inf)",
                 "added to the denominator for numerical stability"),
    TALLY_OPTION(REAL, tally_bounds, final, "100", "(0, inf)",
                 "final (SGD) learning rate, as a multiple of --lr"),
    TALLY_OPTION(REAL, tally_bounds, gamma, "0.001", "(0, inf)",
                 "convergence speed of the bounds"),
    TALLY_OPTION(REAL, tally_bounds, l2, "0", "[0, inf)",
                 "L2 penalty, added to the gradient"),
    TALLY_OPTION(REAL, tally_bounds, decay, "0", "[0, inf)", "decoupled weight decay"),
    TALLY_END};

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
              .options = options,
              .options_size = sizeof(tally_bounds),
              .slots = slots,
              .brings = "rate=0.001"},
    .apply = tally_bounds_apply,
};
