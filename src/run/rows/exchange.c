/* exchange.c — when a synchronous run sends rows of a table, and how many. */

#include "run/rows/exchange.h"

#include "base/declaration.h"
#include "base/option.h"
#include "base/spec/pairs.h"
#include "optim/clip/clip.h"
#include "optim/optimizer/signum.h"
#include "optim/rows/row_update.h"
#include "parallel/exchange/exchange.h"
#include "run/config/config.h"
#include "run/rows/sharded_table.h"
#include "run/training/subset.h"
#include "train/common/learner/learner.h"

#include <math.h>

/* An attack on gradients or messages needs the whole vector. */
static bool attack_needs_dense_step(const char *spec)
{
    const tally_attack_ops *attack =
        (const void *)tally_spec_member(&tally_attack_family, spec);

    return attack && (attack->lie || attack->tamper || attack->insight != TALLY_OWN);
}

/* The first options of the table give every row a gradient, or exchange something else.  The others only need a
 * dense gradient on each rank, which a token embedding has anyway. */
static const char *find_dense_option(const tally_config *o, bool has_tokens)
{
    enum { FOR_TOKENS = 3 };

    const struct {
        const char *name, *value, *phrase;
    } options[] = {
        {"mix",       o->mix,       "model averaging"},
        {"penalty",   o->penalty,   "--penalty"      },
        {"estimator", o->estimator, "--estimator"    },
        {"aggregate", o->aggregate, "--aggregate"    },
        {"prox",      o->prox,      "--prox"         },
        {"adversary", o->adversary, "--adversary"    },
        {"augment",   o->augment,   "--augment"      },
        {"task",      o->task,      "--task"         },
    };

    const size_t count = has_tokens ? FOR_TOKENS : sizeof options / sizeof *options;

    if (!tally_spec_provides(&tally_trainer_family, o->trainer, "synchronous"))
        return "this training method";
    if (attack_needs_dense_step(o->attack)) return "this --attack";
    for (size_t i = 0; i < count; i++)
        if (!tally_config_is_default(options[i].name, options[i].value))
            return options[i].phrase;
    return o->zero ? "--zero" : o->pipeline > 1 ? "a pipeline" : NULL;
}

const char *run_find_row_obstacle(const tally_config *o)
{
    const char *option = find_dense_option(o, false);
    const tally_rule rule = {
        .ops = (const void *)tally_spec_member(&tally_rule_family, o->rule)};
    const tally_clip clip = {
        .ops = (const void *)tally_spec_member(&tally_clip_family, o->clip)};

    if (option) return option;
    if (!tally_rule_updates_rows(&rule))
        return "an optimizer other than sgd, adagrad, adam, adamw or signum";
    if (clip.ops && !tally_clip_steps_of(&clip)) return "this --clip";
    if (tally_spec_provides(&tally_codec_family, o->codec, "per_tensor_messages") ||
        tally_spec_provides(&tally_codec_family, o->codec, "per_sender_messages"))
        return "this --compression";
    return tally_exchange_suits_rows(o->exchange) ? NULL : "this --exchange";
}

bool run_sends_rows(const tally_config *o, const cost_table *t,
                    const tally_network *net)
{
    if (!t->has_tokens) return t->rows && !run_find_row_obstacle(o);
    if (tally_spec_provides(&tally_exchange_family, o->exchange, "row_votes") &&
        tally_substring_is(tally_spec_value(NULL, o->exchange, "table"), "rows"))
        return true;
    const tally_rule_ops *rule =
        (const void *)tally_spec_member(&tally_rule_family, o->rule);

    return !find_dense_option(o, true) && net->nodes > 1 && !o->ranks &&
           !rule->propose && tally_config_is_default("exchange", o->exchange) &&
           cost_table_sends_tokens(t, (double)(o->batch * o->accumulate), net->ranks);
}

tally_status run_send_used_tokens(tally_run *run)
{
    const cost_table t = cost_table_of(run->f);
    const tally_network net = tally_network_of(run->comm);

    signum_skip_unused_rows(&run->rule, tally_vote_row_values(&run->exchange));
    if (!t.has_tokens || !run_sends_rows(run->options, &t, &net)) return TALLY_OK;
    return tally_exchange_send_used_rows(&run->exchange);
}

/* A row travels with its number.  A rank sends its own rows, and returns those of all. */
double run_vote_bits(const tally_run *run, double dense_bits)
{
    const tally_config *o = run->options;
    const cost_table t = run->f ? run_cost_sizes(run, 0).table : (cost_table){0};
    const tally_network net = tally_network_of(run->comm);
    const double batch = (double)(o->batch * o->accumulate);
    const bool votes_on_rows = t.rows && run_sends_rows(o, &t, &net),
               sums_rows = !t.has_tokens
                               ? t.rows && !find_dense_option(o, false)
                               : net.nodes > 1 && !find_dense_option(o, true) &&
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
