/* exchange.c — when a synchronous run sends rows of a table, and how many. */

#include "run/rows/exchange.h"

#include "base/declaration.h"
#include "base/status.h"
#include "parallel/exchange/exchange.h"
#include "run/config/config.h"
#include "run/rows/sharded_table.h"
#include "run/training/subset.h"

/* These give every row a gradient, or exchange something else. */
static bool needs_all_rows(const tally_config *o)
{
    return o->zero || o->pipeline > 1 || !tally_config_is_default("mix", o->mix) ||
           !tally_config_is_default("penalty", o->penalty) ||
           !tally_config_is_default("estimator", o->estimator) ||
           !tally_config_is_default("attack", o->attack) ||
           !tally_spec_provides(&tally_trainer_family, o->trainer, "synchronous");
}

bool run_sends_rows(const tally_config *o, const cost_table *t,
                    const tally_network *net)
{
    if (!t->rows || needs_all_rows(o)) return false;
    const tally_rule_ops *rule =
        (const void *)tally_spec_member(&tally_rule_family, o->rule);

    if (t->has_tokens)
        return net->nodes > 1 && !o->ranks && !rule->propose &&
               tally_config_is_default("exchange", o->exchange) &&
               cost_table_sends_tokens(t, (double)(o->batch * o->accumulate),
                                       net->ranks);
    return tally_provides(&rule->about, NULL, "row_updates") &&
           tally_spec_provides(&tally_exchange_family, o->exchange, "row_exchange");
}

tally_status run_send_used_tokens(tally_run *run)
{
    const cost_table t = cost_table_of(run->f);
    const tally_network net = tally_network_of(run->comm);

    if (!t.has_tokens || !run_sends_rows(run->options, &t, &net)) return TALLY_OK;
    return tally_exchange_send_used_rows(&run->exchange);
}

cost_sizes run_cost_sizes(const tally_run *run, size_t powersgd_rank)
{
    enum { SAMPLES = 1024 };

    const tally_objective *f = run_has_sharded_table(run) ? &run->net : run->f;
    cost_sizes sizes = cost_sizes_of(f, powersgd_rank);
    uint64_t rows[SAMPLES];

    if (!sizes.table.rows) return sizes;
    const sample_subset subset = run_subset(run, TALLY_TRAIN, SAMPLES);

    for (uint64_t i = 0; i < subset.count; i++)
        rows[i] = run_subset_row(&subset, i);
    /* Training reports data that cannot be read. */
    if (cost_table_fit(&sizes.table, f,
                       (tally_samples){TALLY_TRAIN, rows, subset.count, 1}))
        tally_error_clear();
    return sizes;
}
