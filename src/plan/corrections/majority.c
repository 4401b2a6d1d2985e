/* majority.c — the components of methods that follow a majority of the workers: the vote and robust rules. */

#include "tally/aggregate.h"

#include "plan/recipe/recipe.h"

/* A key of the exchange, or an optimizer that takes bits, names the vote itself. */
static bool names_vote(const recipe *r)
{
    const settings *s = r->settings;
    const tally_rule_ops *optimizer = (const void *)plan_choice(r, "rule")->member;

    for (size_t i = 0; i < s->count; i++)
        if (tally_setting_key(&s->at[i], "exchange")) return true;
    return plan_is_given(s, "exchange") || recipe_uses(r, "codec aggregate") ||
           (plan_is_given(s, "rule") && optimizer->takes_bits);
}

/* A majority has no weights and no scales, so small sites outvote a large one, with or without error feedback. */
bool majority_replace_vote(recipe *r, const char *optimizer)
{
    static const char reason[] =
        "on hosts with their own files, scaled signs follow the samples";

    if (!plan_strategy_has(r->settings, "adapted_vote") || !r->has[CAP_private_files] ||
        names_vote(r))
        return false;
    recipe_choose(r, "exchange", "gather", reason);
    recipe_choose(r, "codec", "sign", reason);
    if (optimizer) recipe_choose(r, "rule", optimizer, reason);
    return true;
}

/* Attackers hide in the variance of the honest vectors, which a worker's momentum reduces (Karimireddy et al.
 * 2020, arXiv:2012.10333).  Rounds of local steps and a server's buffers average many gradients anyway.
 *
 * A rule that selects one vector often selects an attacker's short one, whose signs would make a full step.
 * It gets plain momentum, unless the model does not learn with that. */
const char *majority_optimizer(const recipe *r)
{
    const tally_aggregate_ops *rule = (const void *)plan_choice(r, "aggregate")->member;

    if (!rule || !rule->robust || !r->has[CAP_synchronous] || recipe_uses(r, "mix") ||
        r->has[CAP_momentum_correction] || r->has[CAP_signs_only])
        return NULL;
    return r->has[CAP_selects_one_vector] &&
                   !tally_implied_default(plan_choice(r, "model")->member, "rule").at
               ? "local_momentum"
               : "signum";
}
