/* exchange.c — how many rows of a table a synchronous run sends. */

#include "run/rows/exchange.h"

#include "optim/optimizer/signum.h"
#include "optim/optimizer/vote_adamw.h"
#include "parallel/exchange/exchange.h"
#include "plan/exchange/rows.h"
#include "run/rows/sharded_table.h"
#include "run/training/subset.h"
#include "train/common/learner/learner.h"

#include <math.h>

tally_status run_send_used_tokens(tally_run *run)
{
    const cost_table t = cost_table_of(run->f);
    const tally_network net = tally_network_of(run->comm);

    signum *const momentum = signum_options(&run->rule);
    vote_adamw *const adamw = vote_adamw_options(&run->rule);

    if (momentum) momentum->table = tally_vote_row_values(&run->exchange);
    if (adamw) adamw->table = tally_vote_row_values(&run->exchange);
    if (!t.has_tokens || !plan_sends_rows(run->options, &t, &net)) return TALLY_OK;
    return tally_exchange_send_used_rows(&run->exchange);
}

/* A row travels with its number.  A rank sends its own rows, and returns those of all. */
double run_vote_bits(const tally_run *run, double dense_bits)
{
    const tally_config *o = run->options;
    const cost_table t = run->f ? run_cost_sizes(run, 0).table : (cost_table){0};
    const tally_network net = tally_network_of(run->comm);
    const double batch = (double)(o->batch * o->accumulate);
    const bool votes_on_rows = t.rows && plan_sends_rows(o, &t, &net),
               sums_rows = !t.has_tokens
                               ? t.rows && !plan_find_dense_option(o, false)
                               : net.nodes > 1 && !plan_find_dense_option(o, true) &&
                                     cost_table_sends_tokens(&t, batch, net.ranks);

    if (!votes_on_rows && !sums_rows) return dense_bits;
    const double table = (double)(t.rows * t.width), width = (double)t.width,
                 rest = (double)run->f->layout.length - table,
                 rows = (cost_table_touched(&t, batch) +
                         cost_table_touched(&t, batch * net.ranks)) /
                        2;

    return (dense_bits * rest +
            (votes_on_rows ? rows * (8 * ceil(width / 4) + 32) : dense_bits * table)) /
           (rest + (sums_rows ? rows * (width + 1) : table));
}

cost_sizes run_cost_sizes(const tally_run *run, size_t powersgd_rank)
{
    enum { SAMPLES = 1024 };

    const tally_objective *f = run_has_sharded_table(run) ? &run->net : run->f;
    cost_sizes sizes = cost_sizes_of(f, powersgd_rank);
    uint64_t rows[SAMPLES];

    if (!sizes.table.rows) return sizes;
    sizes.table.is_timed_by_rows = run->learner->updates_rows;
    const sample_subset subset = run_subset(run, TALLY_TRAIN, SAMPLES);

    for (uint64_t i = 0; i < subset.count; i++)
        rows[i] = run_subset_row(&subset, i);
    /* Training reports data that cannot be read. */
    if (cost_table_fit(&sizes.table, f,
                       (tally_samples){TALLY_TRAIN, rows, subset.count, 1}))
        tally_error_clear();
    return sizes;
}
