/* objective.c — the rules that need no data, for a program that computes its own gradient.
 *
 * The batch size, the length of the run and the base learning rate are the program's.  The method gets the
 * same corrections as in a run on data, and exchange/form.c chooses its messages. */

#include "plan/recipe/recipe.h"

/* As on data, --optimizer together with --lr selects the fixed defaults. */
static bool has_rules(const recipe *r)
{
    const settings *s = r->settings;

    return r->has[CAP_own_objective] && !changes_update(r) &&
           (s->resolved->recipe == RECIPE_DERIVED ||
            (s->resolved->recipe == RECIPE_AUTO &&
             !(plan_is_given(s, "rule") && plan_is_given(s, "rate"))));
}

/* Plain SGD may apply the updates of the program's own optimizer.  Momentum SGD is also the default that
 * a learning rate selects, and needs a correction only for staleness. */
static bool keeps_optimizer(const recipe *r)
{
    return r->has[CAP_plain_sgd] ||
           (r->has[CAP_momentum_sgd] &&
            !(r->has[CAP_server_ranks] && plan_is_given(r->settings, "rule")));
}

void objective_choose_components(recipe *r)
{
    if (!has_rules(r)) return;
    const char *robust = majority_optimizer(r);

    if (robust && !tally_settings_given(r->settings, "rule") &&
        !plan_is_given(r->settings, "rate"))
        recipe_choose(r, "rule", robust,
                      "a robust aggregate needs the workers' momentum");
    if (is_standard_method(r) && !keeps_optimizer(r)) server_choose_consistency(r);
    if (plan_preset_round(r) > 0) rounds_choose_keys(r);
}

void objective_choose_numbers(recipe *r)
{
    if (!has_rules(r)) return;
    if (keeps_optimizer(r))
        compression_choose_block(r);
    else
        recipe_correct(r);
    if (r->rate_reason[0]) recipe_set(r, "rate", r->rate, "%s", r->rate_reason);
}
