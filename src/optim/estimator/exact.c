/* exact.c — the gradient of the samples, as the objective has it.
 *
 *     g <- sum over the samples of weight grad f(at)
 *
 * Nothing stands between the objective and who asks for its gradient. */

#include "optim/estimator/estimator.h"

const tally_estimator_ops tally_estimator_exact = {
    .about = {.name = "exact",
              .brief = "mini-batch gradient by backpropagation",
              .paper = "Robbins and Monro 1951"},
};
