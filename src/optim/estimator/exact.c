/* exact.c — the objective's own mini-batch gradient.
 *
 *     g <- sum over the samples of weight grad f(at)
 *
 * It has no callback: the objective is called directly. */

#include "optim/estimator/estimator.h"

const tally_estimator_ops tally_estimator_exact = {
    .about = {.name = "exact",
              .brief = "mini-batch gradient by backpropagation",
              .paper = "Robbins and Monro 1951"},
};
