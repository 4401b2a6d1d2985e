/* options.c — the options of the run: those that the program has set, and its defaults. */

#include "api/dist_optimizer/dist_optimizer.h"
#include "api/sync.h"
#include "base/spec/pairs.h"
#include "plan/recipe/recipe.h"
#include "run/config/config.h"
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

/* A strategy with local steps or a server has the command's optimizer.  A program that places the
 * servers itself may pass updates as gradients. */
static bool has_adamw_strategy(const tally_run *run)
{
    const settings *s = run->config;

    return tally_settings_strategy(s, "mix") ||
           (needs_servers(run) && plan_strategy_has(s, "fitted_server"));
}

/* Callers pass a learning rate for SGD, unless the method has an optimizer of its own.  The workers'
 * momentum, which a robust aggregate needs, takes that rate too. */
static tally_status set_optimizer(tally_run *run)
{
    if (tally_settings_winner(run->config, "rule")) return TALLY_OK;
    if (has_adamw_strategy(run)) return tally_run_set(run, "rule", "adamw");
    if (tally_config_says(run, "rule")) return TALLY_OK;
    TALLY_TRY(run_plan_resolve(run));
    const recipe r = recipe_of(run->config, NULL);

    if (majority_optimizer(&r) && !r.has[CAP_sign_aggregate])
        return tally_run_set(run, "rule", "local_momentum");
    return plan_has_general_optimizer(&r) ? tally_run_set(run, "rule", "sgd")
                                          : TALLY_OK;
}

/* The recipe's rate is for Adam, and momentum SGD can diverge at it.  With u updates in a step,
 * 1 - beta divided by u and the rate by u^2 give the path of all-reduce.  Other forms and a
 * decoupled decay depend on the rate differently, so they keep beta and divide the rate by u. */
static tally_status adapt_momentum(tally_dist_optimizer *o, const recipe *r)
{
    const uint64_t workers = o->comm ? (uint64_t)o->comm->size : 1;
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
    TALLY_TRY(
        tally_run_set(&o->run, "steps", "1000000000")); /* the run has no known end */
    TALLY_TRY(set_optimizer(&o->run));
    if (needs_servers(&o->run))
        TALLY_TRY(tally_run_set(&o->run, "trainer.servers", "all"));
    TALLY_TRY(run_plan_resolve(&o->run));
    const recipe r = recipe_of(o->run.config, NULL);
    const double base = o->run.options->rate;

    o->servers_optimize = r.has[CAP_server_ranks] && !r.has[CAP_plain_sgd];
    o->lr_factor = 0;
    if (r.has[CAP_momentum_sgd] && r.has[CAP_predicted_weights])
        TALLY_TRY(adapt_momentum(o, &r));
    TALLY_TRY(program_plan(&o->run, o->comm, &o->objective.layout));
    if (!(o->lr_factor > 0)) o->lr_factor = o->run.options->rate / base;
    return TALLY_OK;
}
