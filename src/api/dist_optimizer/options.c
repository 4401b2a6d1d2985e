/* options.c — the options of the run: those that the program has set, and its defaults. */

#include "api/dist_optimizer/dist_optimizer.h"
#include "base/spec/pairs.h"
#include "parallel/exchange/powersgd.h"
#include "plan/plan.h"
#include "plan/recipe/recipe.h"
#include "run/config/config.h"
#include "train/common/observer.h"
#include "train/server/consistency/consistency.h"

#include <stdio.h>

static const char *value_of(const tally_run *run, const char *option)
{
    return tally_settings_value(run->config, tally_settings_option(option));
}

/* Whether the run has a parameter server, and the program has not said on which ranks. */
static bool needs_servers(const tally_run *run)
{
    const char *trainer = value_of(run, "trainer");

    return trainer &&
           tally_spec_provides(&tally_trainer_family, trainer, "server_ranks") &&
           !tally_spec_value(NULL, trainer, "servers").at &&
           !tally_settings_winner(run->config, "trainer.servers");
}

/* A program that places the servers itself may pass updates as gradients, and so keeps sgd. */
static tally_status set_defaults(tally_run *run)
{
    if (needs_servers(run)) {
        const setting *strategy = tally_settings_winner(run->config, "strategy");

        if (strategy && !tally_settings_winner(run->config, "rule") &&
            tally_spec_provides(&tally_strategy_family, strategy->value,
                                "fitted_server"))
            TALLY_TRY(tally_run_set(run, "rule", "adamw"));
        TALLY_TRY(tally_run_set(run, "trainer.servers", "all"));
    }
    if (!tally_config_says(run, "rule") && !value_of(run, "rule"))
        TALLY_TRY(tally_run_set(run, "rule", "sgd"));
    return tally_run_set(run, "rate", "1");
}

static int count_workers(const tally_dist_optimizer *o)
{
    return o->comm ? o->comm->size : 1;
}

/* The results become settings, because a run without data derives nothing when it is opened. */
static tally_status apply_recipe(tally_dist_optimizer *o, void (*rules)(recipe *r))
{
    recipe r = recipe_of(o->run.config, NULL);
    const settings *s = r.settings;

    r.workers = count_workers(o);
    rules(&r);
    TALLY_TRY(r.status);
    o->lr_factor *= r.rate;
    for (size_t i = 0; i < s->derived_count; i++)
        TALLY_TRY(tally_run_set(&o->run, s->derived[i].name, s->derived[i].value));
    return run_plan_resolve(&o->run);
}

/* The recipe's rate is for Adam, and momentum SGD can diverge at it.  With u updates in a step,
 * 1 - beta divided by u and the rate by u^2 give the path of all-reduce.  Other forms and a
 * decoupled decay depend on the rate differently, so they keep beta and divide the rate by u. */
static tally_status adapt_momentum(tally_dist_optimizer *o, const recipe *r)
{
    const uint64_t workers = (uint64_t)count_workers(o);
    const uint64_t pushes = tally_lookahead_pushes(
        (uint64_t)recipe_number(r, "consistency.pushes"), workers);
    const double updates = (double)workers / (double)pushes;
    char beta[32];

    if (updates <= 1) return TALLY_OK;
    o->lr_factor = 1 / updates;
    if (recipe_uses(r, "rule.form") || recipe_uses(r, "rule.decay")) return TALLY_OK;
    o->lr_factor /= updates;
    snprintf(beta, sizeof beta, "%.9g",
             1 - (1 - recipe_number(r, "rule.beta")) / updates);
    TALLY_TRY(tally_run_set(&o->run, "rule.beta", beta));
    return run_plan_resolve(&o->run);
}

tally_status dist_resolve_options(tally_dist_optimizer *o)
{
    tally_config_close(&o->run);
    TALLY_TRY(tally_config_copy(&o->run, &o->request, NULL));
    TALLY_TRY(set_defaults(&o->run));
    TALLY_TRY(run_plan_resolve(&o->run));
    const recipe r = recipe_of(o->run.config, NULL);

    o->lr_factor = 1;
    o->servers_optimize = r.has[CAP_server_ranks] && !r.has[CAP_plain_sgd];
    if (plan_preset_round(&r) > 0) return apply_recipe(o, rounds_choose_keys);
    if (!o->servers_optimize) return TALLY_OK;
    TALLY_TRY(apply_recipe(o, server_choose_consistency));
    if (r.has[CAP_momentum_sgd] && r.has[CAP_predicted_weights])
        return adapt_momentum(o, &r);
    return apply_recipe(o, server_correct_optimizer);
}

void dist_warn_of_options(const tally_dist_optimizer *o)
{
    const char *strategy = tally_settings_strategy(o->run.config, "mix");
    const char *uncompressed = powersgd_warning(&o->run.exchange);

    if (uncompressed) run_warn(&o->run, "%s", uncompressed);
    if (strategy && !tally_config_says(&o->request, "rule"))
        run_warn(
            &o->run,
            "strategy %s takes local steps of plain SGD here: set optimizer to adamw, "
            "as in tally train, or to sgd if you pass your own optimizer's updates",
            strategy);
}
