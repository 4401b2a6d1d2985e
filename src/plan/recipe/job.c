/* job.c — what the rules know about a job. */

#include "base/option.h"
#include "base/spec/pairs.h"
#include "plan/recipe/recipe.h"
#include "train/common/cost.h"

#include <math.h>
#include <stdlib.h>

bool plan_strategy_has(const settings *s, const char *word)
{
    const setting *strategy = tally_settings_winner(s, "strategy");

    return strategy &&
           tally_spec_provides(&tally_strategy_family, strategy->value, word);
}

bool plan_fits_server(const settings *s)
{
    return plan_strategy_has(s, "fitted_server") && !s->resume.is_resumed &&
           !s->job.own_objective;
}

bool trains_model_on_data(const recipe *r)
{
    return plan_choice(r, "task")->read && !recipe_uses(r, "task") &&
           !r->has[CAP_own_objective] && !r->settings->job.only_evaluates;
}

bool changes_update(const recipe *r)
{
    return recipe_uses(r, "estimator prox batch_schedule rate_scaling");
}

bool is_standard_method(const recipe *r)
{
    return !changes_update(r) && !r->has[CAP_sgd_defaults] &&
           !r->has[CAP_momentum_correction] &&
           !recipe_uses(r, "trainer.damp trainer.compensate");
}

bool plan_chooses_messages(const recipe *r)
{
    return r->settings->mode != PLAN_FIXED || plan_limits_batch(r);
}

bool plan_limits_batch(const recipe *r)
{
    return r->settings->mode == PLAN_FIXED && trains_model_on_data(r) &&
           is_standard_method(r);
}

bool plan_limits_rate(const recipe *r)
{
    const tally_choice *rate = plan_choice(r, "rate");

    return r->settings->mode == PLAN_FIXED && trains_model_on_data(r) &&
           r->has[CAP_momentum_sgd] && !rate->given && !rate->changed;
}

bool plan_has_table_recipe(const recipe *r)
{
    return r->has[CAP_tabular] &&
           (r->settings->mode != PLAN_FIXED ||
            (plan_limits_batch(r) && plan_choice(r, "rule")->strategy &&
             !plan_choice(r, "model")->given));
}

static bool has_member_of(const recipe *r, const tally_about *strategy,
                          const char *option)
{
    const char *preset = tally_strategy_value(strategy, option);

    return !preset || tally_spec_member(tally_settings_family(option), preset) ==
                          plan_choice(r, option)->member;
}

/* A new run that derives its recipe may also name the components of the strategy one by one. */
double plan_preset_round(const recipe *r)
{
    const settings *s = r->settings;
    const setting *named = tally_settings_winner(s, "strategy");
    const tally_about *strategy;

    for (size_t i = 0; (strategy = tally_family_at(&tally_strategy_family, i)); i++) {
        const char *mix = tally_strategy_value(strategy, "mix");
        const char *every = mix ? tally_spec_value(NULL, mix, "every").at : NULL;

        if (!every || !has_member_of(r, strategy, "mix")) continue;
        if ((named &&
             tally_spec_member(&tally_strategy_family, named->value) == strategy) ||
            (s->mode == PLAN_DERIVED && has_member_of(r, strategy, "outer") &&
             has_member_of(r, strategy, "codec")))
            return strtod(every, NULL);
    }
    return 0;
}

/* ---- the job ---- */

static recipe_kind kind_of(const recipe *r)
{
    if (r->has[CAP_pretrained_classifier])
        return recipe_uses(r, "model.backbone") && !recipe_uses(r, "augment")
                   ? RECIPE_HEAD
                   : RECIPE_CLASSIFIER;
    if (r->has[CAP_pretrained]) return RECIPE_LANGUAGE_MODEL;
    if (plan_has_table_recipe(r) || plan_choice(r, "rule")->is_fallback)
        return RECIPE_TABLE;
    return plan_choice(r, "schedule")->is_fallback &&
                   plan_choice(r, "model")->implied_by
               ? RECIPE_IMAGE_FOLDER
               : RECIPE_GENERAL;
}

/* Whether a server computes too depends on the consistency model, which the plan chooses. */
static int count_workers(const recipe *r)
{
    if (r->has[CAP_sharded_table]) return r->facts->ranks;
    const int workers =
        r->has[CAP_server_ranks]
            ? server_count_workers(plan_choice(r, "trainer")->keys,
                                   r->settings->resolved->consistency, r->facts->ranks)
            : 0;

    return workers ? workers : r->facts->workers;
}

recipe recipe_of(settings *s, const plan_facts *facts)
{
    recipe r = {.settings = s, .facts = facts, .rate = s->resolved->rate};

    tally_selection_capabilities(&r.settings->selection, r.has);
    r.kind = kind_of(&r);
    if (!facts) return r;
    r.workers = count_workers(&r);
    r.hosts = facts->hosts;
    r.weights = facts->model.weights;
    r.learns_attention = facts->model.is_transformer && !r.has[CAP_pretrained_weights];
    return r;
}

/* ---- the optimizer and the model ---- */

double plan_declared_rate(const tally_about *optimizer)
{
    const char *rate = tally_implied_default(optimizer, "rate").at;

    return strtod(rate ? rate : tally_settings_option("rate")->initial, NULL);
}

bool plan_votes(const recipe *r)
{
    return r->has[CAP_signs_only] && !recipe_uses(r, "mix");
}

bool plan_gets_signs(const recipe *r)
{
    return plan_votes(r) || (r->has[CAP_sign_aggregate] && !recipe_uses(r, "mix"));
}

bool plan_votes_on_adam_updates(const recipe *r)
{
    return r->has[CAP_sign_updates] && r->has[CAP_adam_steps];
}

bool plan_sends_momentum_signs(const recipe *r)
{
    return r->has[CAP_sign_updates] && !r->has[CAP_adam_steps];
}

bool plan_follows_adam(const recipe *r)
{
    return r->has[CAP_adam_steps] || r->has[CAP_sign_steps] ||
           (r->has[CAP_gradient_steps] && plan_gets_signs(r));
}

bool plan_is_linear(const recipe *r)
{
    return r->has[CAP_linear_model] ||
           (r->settings->mode != PLAN_FIXED && r->facts->model.matrices < 2);
}

/* The fixed recipe counts each one-hot feature. */
double plan_count_inputs(const recipe *r)
{
    return r->settings->mode != PLAN_FIXED ? r->facts->columns : r->facts->features;
}

bool plan_has_table_rules(const recipe *r)
{
    return r->kind == RECIPE_TABLE || (r->has[CAP_tabular] && plan_is_linear(r));
}

/* ---- the batch size of one rank ---- */

bool plan_is_tabular(const recipe *r)
{
    return r->kind == RECIPE_TABLE || r->kind == RECIPE_HEAD;
}

bool plan_predicts_tokens(const recipe *r)
{
    return r->has[CAP_tokens] && !r->has[CAP_labeled_texts];
}

bool plan_pretrains_on_images(const recipe *r)
{
    return r->kind == RECIPE_CLASSIFIER && !r->has[CAP_pretrained_weights] &&
           !r->has[CAP_tokens] && !r->settings->resolved->start;
}

double plan_default_batch(const recipe *r)
{
    const char *batch =
        tally_implied_default(plan_choice(r, "model")->member, "batch").at;

    return strtod(batch ? batch : tally_settings_option("batch")->initial, NULL);
}

double plan_base_batch(const recipe *r)
{
    double batch = plan_default_batch(r);

    while (plan_is_tabular(r) && batch < TABLE_MAX_BATCH &&
           r->facts->rows > batch * TABLE_EPOCH_STEPS)
        batch *= 2;
    return batch;
}
