/* sag.c — SAG: the mean of the last gradient of every sample.
 *
 *     table[i] <- grad f_i(w)      for the samples i of a batch
 *     g <- mean of the table
 *
 * Schmidt, Le Roux and Bach, Minimizing Finite Sums with the Stochastic Average
 * Gradient, 2013, arXiv:1309.2388; the table starts with the gradients at the initial
 * weights.  Biased by stale gradients, with lower variance than SAGA.
 *
 * State: one vector per sample (table.c).  One gradient per sample of a batch. */

#include "optim/estimator/estimator.h"
#include "optim/estimator/passes.h"
#include "optim/estimator/table.h"
#include "optim/wrapper.h"

static tally_status gradient(tally_estimator *e, const tally_real *at, tally_samples s,
                             tally_real *g, tally_listener l, tally_score *score)
{
    estimator_change c;

    TALLY_TRY(estimator_table_update(e, at, s, &c, score));
    for (size_t i = 0; i < e->of->layout.length; i++)
        g[i] = c.mean[i] += c.one * c.sum[i];
    return objective_notify(e->of, l);
}

static const char declaration[] =
    "rule=sgd rate=0.05\n"
    "provides recomputable_state\n"
    "rejects loss_scaling: the loss scale follows the gradient of a whole batch";

const tally_estimator_ops tally_estimator_sag = {
    .about = {.name = "sag",
              .brief = "SAG: the mean of the last gradient of every sample",
              .paper = "arXiv:1309.2388",
              .slots = estimator_table_slots,
              .brings = declaration},
    .traits = TALLY_REMEMBERS | TALLY_OWNS_ROWS,
    .open = estimator_table_open,
    .gradient = gradient,
    .close = estimator_shard_close,
};
