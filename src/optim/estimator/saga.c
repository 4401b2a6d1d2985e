/* saga.c — SAGA: variance reduction with a table of per-sample gradients.
 *
 *     g <- mean over the batch of (grad f_i(w) - table[i]) + mean of the table
 *     table[i] <- grad f_i(w)
 *
 * Defazio, Bach and Lacoste-Julien, SAGA, 2014, arXiv:1407.0202; the table starts with
 * the gradients at the initial weights.  Unbiased, and its variance goes to 0 as w
 * converges, so a constant learning rate reaches the optimum of a strongly convex F.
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
    for (size_t i = 0; i < e->of->layout.length; i++) {
        g[i] = c.part * c.sum[i] + c.mean[i];
        c.mean[i] += c.one * c.sum[i];
    }
    return objective_notify(e->of, l);
}

static const char declaration[] =
    "rule=sgd rate=0.05\n"
    "provides recomputable_state\n"
    "rejects loss_scaling: the loss scale follows the gradient of a whole batch";

const tally_estimator_ops tally_estimator_saga = {
    .about = {.name = "saga",
              .brief = "SAGA: variance reduction with a table of per-sample gradients",
              .paper = "arXiv:1407.0202",
              .slots = estimator_table_slots,
              .brings = declaration},
    .traits = TALLY_REMEMBERS | TALLY_OWNS_ROWS,
    .open = estimator_table_open,
    .gradient = gradient,
    .close = estimator_shard_close,
};
