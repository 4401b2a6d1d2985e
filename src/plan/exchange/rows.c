/* rows.c — when a synchronous run sends rows of a table. */

#include "plan/exchange/rows.h"

#include "base/declaration.h"
#include "base/spec/pairs.h"
#include "optim/clip/clip.h"
#include "optim/rows/row_update.h"
#include "parallel/exchange/exchange.h"
#include "plan/request/settings.h"

/* An attack on gradients or messages needs the whole vector. */
static bool attack_needs_dense_step(const char *spec)
{
    const tally_attack_ops *attack =
        (const void *)tally_spec_member(&tally_attack_family, spec);

    return attack && (attack->lie || attack->tamper || attack->insight != TALLY_OWN);
}

/* The first options of the table give every row a gradient, or exchange something else.  The others only need a
 * dense gradient on each rank, which a token embedding has anyway. */
const char *plan_find_dense_option(const tally_config *o, bool has_tokens)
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

const char *plan_find_row_obstacle(const tally_config *o)
{
    const char *option = plan_find_dense_option(o, false);
    const tally_rule rule = {
        .ops = (const void *)tally_spec_member(&tally_rule_family, o->rule)};
    const tally_clip clip = {
        .ops = (const void *)tally_spec_member(&tally_clip_family, o->clip)};

    if (option) return option;
    if (!tally_rule_updates_rows(&rule))
        return "an optimizer other than sgd, adagrad, adam, adamw, vote_adamw or signum";
    if (clip.ops && !tally_clip_steps_of(&clip)) return "this --clip";
    if (tally_spec_provides(&tally_codec_family, o->codec, "per_tensor_messages") ||
        tally_spec_provides(&tally_codec_family, o->codec, "per_sender_messages"))
        return "this --compression";
    return tally_exchange_suits_rows(o->exchange) ? NULL : "this --exchange";
}

bool plan_sends_rows(const tally_config *o, const cost_table *t,
                     const tally_network *net)
{
    if (!t->has_tokens) return t->rows && !plan_find_row_obstacle(o);
    if (tally_spec_provides(&tally_exchange_family, o->exchange, "row_votes") &&
        tally_substring_is(tally_spec_value(NULL, o->exchange, "table"), "rows"))
        return true;
    const tally_rule_ops *rule =
        (const void *)tally_spec_member(&tally_rule_family, o->rule);

    return !plan_find_dense_option(o, true) && net->nodes > 1 && !o->ranks &&
           !rule->propose && tally_config_is_default("exchange", o->exchange) &&
           cost_table_sends_tokens(t, (double)(o->batch * o->accumulate), net->ranks);
}
