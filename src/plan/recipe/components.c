/* components.c — how much of a run's recipe is derived, and the components that it then has.
 *
 * A given value replaces only itself, and the rest is derived around it.  why_fixed has the
 * exceptions, which are commands that were tuned for the fixed defaults. */

#include "base/option.h"
#include "base/spec/pairs.h"
#include "plan/corrections/admm_layout.h"
#include "plan/cost/rates.h"
#include "plan/exchange/form.h"
#include "plan/recipe/sparse.h"

#include <stdlib.h>

static const char adamw[] = "adamw", vote_adamw[] = "vote_adamw";

/* A key that a default lacks, as AdamW does in --optimizer.beta 0.8, selects the member that has it. */
static bool keys_suit(const settings *s, const char *option, const char *member)
{
    const tally_about *about = tally_spec_member(tally_settings_family(option), member);

    for (size_t i = 0; i < s->count; i++) {
        const char *key = tally_setting_key(&s->at[i], option);

        if (key && !tally_options_find(about, key)) return false;
    }
    return true;
}

/* ---- training with an optimizer ---- */

/* The plain SGD of a parameter server or a compressor stands for the default optimizer without its
 * momentum.  Federated learning keeps its own, except on a table, whose regularization needs AdamW. */
bool plan_has_general_optimizer(const recipe *r)
{
    const tally_choice *optimizer = plan_choice(r, "rule");

    if (optimizer->implied_by == plan_choice(r, "mix"))
        return r->has[CAP_federated_rounds] && r->has[CAP_tabular] &&
               !plan_is_given(r->settings, "rate");
    if (optimizer->strategy)
        return tally_provides(optimizer->member, NULL, "plain_sgd");
    return !optimizer->implied_by || optimizer->is_fallback ||
           optimizer->implied_by == plan_choice(r, "trainer") ||
           optimizer->implied_by == plan_choice(r, "codec");
}

/* Whether the option has a whole spec, as a run prints and stores it. */
static bool gives_all_keys(const recipe *r, const char *option)
{
    const tally_choice *c = plan_choice(r, option);

    for (const tally_option *o = c->member->options; o && o->name; o++)
        if (o->initial && !tally_settings_key(r->settings, c, o->name).at) return false;
    return true;
}

/* Whether `sync` is given as a key of the model or of a layer.  A whole spec only repeats the default. */
static bool model_says_sync(const recipe *r)
{
    const tally_substring lines = recipe_given(r, "model.lines");

    if (lines.at)
        return tally_clause_value(&(tally_clause){.words = lines}, "sync").at != NULL;
    return recipe_given(r, "model.sync").at &&
           (r->settings->mode == PLAN_FIXED ||
            plan_is_given(r->settings, "model.sync") || recipe_uses(r, "model.sync") ||
            !gives_all_keys(r, "model"));
}

/* Why --recipe auto keeps the fixed defaults, or NULL.  is_replaceable: nothing has chosen the optimizer.
 * is_sgd: the fixed defaults have SGD. */
static const char *why_fixed(const recipe *r, bool is_replaceable, bool is_sgd,
                             bool rate_is_for_sgd)
{
    settings *s = r->settings;
    const bool gives_rate = plan_is_given(s, "rate");

    if (gives_rate && (plan_is_given(s, "rule") || (is_sgd && !is_replaceable)))
        return "both --optimizer and --lr are given";
    if (changes_update(r)) return "the recipe has no rules for this method";
    if (!r->has[CAP_derived_rate]) return "the recipe has no rules for this optimizer";
    s->depends_on_rate = is_sgd && gives_rate && s->resolved->rate >= MIN_SGD_RATE;
    return s->depends_on_rate && rate_is_for_sgd
               ? "this --lr is high enough to be meant for SGD"
               : NULL;
}

/* Spreading renumbers the ranks.  A program may rely on their numbers, and so do an elastic job's
 * checkpoints and a Byzantine attack, which must not name a server. */
static bool spreads_servers(const recipe *r)
{
    const settings *s = r->settings;
    const tally_attack_ops *attack = (const void *)plan_choice(r, "attack")->member;

    return plan_is_new_option(s, "trainer") &&
           recipe_number(r, "trainer.servers") > 1 && !r->has[CAP_private_files] &&
           (!attack || attack->delay) && !s->job.keeps_ranks;
}

static void choose_for_optimizer(recipe *r, bool rate_is_for_sgd)
{
    settings *s = r->settings;

    const tally_choice *model = plan_choice(r, "model");
    const bool is_named = plan_is_given(s, "rule");
    const bool is_general =
        !is_named && !r->has[CAP_assumes_sgd] && plan_has_general_optimizer(r);
    const bool is_replaceable = is_general && keys_suit(s, "rule", adamw);
    const bool is_standard = is_standard_method(r);
    const bool has_model_optimizer = is_replaceable && is_standard &&
                                     tally_implied_default(model->member, "rule").at;
    const bool is_sgd = r->has[CAP_gradient_steps] && !has_model_optimizer;
    /* Replies are extrapolated from the last step, which only momentum makes predictable. */
    const bool is_predictable = is_replaceable || r->has[CAP_sign_updates] ||
                                recipe_number(r, "rule.beta1") > 0;
    const bool is_auto = s->resolved->recipe == RECIPE_AUTO;

    if (is_auto) s->why_fixed = why_fixed(r, is_replaceable, is_sgd, rate_is_for_sgd);
    const bool derives =
        is_auto ? !s->why_fixed : s->resolved->recipe == RECIPE_DERIVED;
    const char *robust = majority_optimizer(r);

    if (derives)
        s->mode = s->resume.is_resumed && !s->resume.changes_method ? PLAN_STORED
                                                                    : PLAN_DERIVED;
    if (derives && robust &&
        (is_general || plan_choice(r, "rule")->implied_by == model) &&
        keys_suit(s, "rule", robust))
        recipe_choose(r, "rule", robust,
                      "a robust aggregate needs the workers' momentum");
    else if (derives && is_replaceable)
        recipe_choose(r, "rule", adamw, "its learning rate can be derived");
    else if (derives && plan_suits_vote_adamw(r) && keys_suit(s, "rule", vote_adamw))
        recipe_choose(r, "rule", vote_adamw,
                      "each voter votes on its own AdamW update");
    else if (has_model_optimizer)
        recipe_choose(r, "rule", NULL, "the model needs it under any strategy");
    if (derives || plan_has_table_recipe(r))
        recipe_choose(r, "schedule", "cosine", "the last steps are small");
    /* The facts may turn clipping on, but its keys are resolved before them. */
    if (derives && tally_settings_given(s, "clip") && !recipe_uses(r, "clip") &&
        keys_suit(s, "clip", "norm"))
        recipe_choose(r, "clip", "norm", "it has the given keys");
    if (is_standard && is_predictable && (is_named ? s->mode == PLAN_DERIVED : derives))
        server_choose_consistency(r);
    if (plan_is_new_option(s, "trainer") && r->has[CAP_server_ranks] &&
        r->has[CAP_owned_samples] && !recipe_uses(r, "trainer.servers")) {
        if (r->has[CAP_private_files])
            recipe_choose(r, "trainer.servers", "all",
                          "each host trains and evaluates on its own files");
        else
            recipe_choose(r, "trainer.computes", "false",
                          "the server's own shard would count most");
    }
    sparse_choose_scale(r);
    if (spreads_servers(r))
        recipe_choose(r, "trainer.spread", "1", "each server needs a link of its own");
    if (!model_says_sync(r))
        recipe_choose(r, "batch_norm", "auto",
                      "local statistics if each rank has enough samples");
    if (plan_preset_round(r) > 0) rounds_choose_keys(r);
}

/* ---- pdADMM ---- */

/* The trainer's own defaults hold for a run that was stored with them, and for a new one that
 * has --recipe manual, or names the trainer but no strategy. */
static bool has_trainer_defaults(const settings *s)
{
    const char *stored = tally_settings_stored(s, "trainer");

    if (!stored)
        return s->resolved->recipe == RECIPE_MANUAL ||
               (s->resolved->recipe == RECIPE_AUTO && !plan_is_given(s, "strategy"));
    const char *norm = tally_spec_value(NULL, stored, "input_norm").at;

    return !norm || !(strtod(norm, NULL) > 0);
}

/* A resolved spec names its method and its variant, and stays as it is. */
static bool has_open_admm_keys(const recipe *r)
{
    return r->has[CAP_parallel_admm] && !recipe_uses(r, "trainer.variant") &&
           !(recipe_given(r, "trainer.variant").at &&
             recipe_given(r, "trainer.method").at);
}

bool plan_has_admm_recipe(const recipe *r)
{
    return has_open_admm_keys(r) && !has_trainer_defaults(r->settings);
}

static void choose_for_admm(recipe *r)
{
    if (plan_has_admm_recipe(r))
        admm_choose_keys(r);
    else if (r->settings->resolved->recipe == RECIPE_AUTO)
        r->settings->why_fixed = "--trainer is given instead of --strategy pdadmm";
}

/* ---- all components ---- */

static void choose_muon_tensors(recipe *r, const char *option, const char *key)
{
    if (r->has[CAP_own_objective] &&
        tally_provides(plan_choice(r, option)->member, NULL, "muon_matrices"))
        recipe_choose(r, key, "all",
                      "the layers of a program's own objective are unknown");
}

/* The facts select the row server for --strategy async (plan.c), but its keys are resolved before them. */
static tally_status choose_server_by_keys(settings *s)
{
    if (!plan_strategy_has(s, "fitted_server") || tally_settings_winner(s, "trainer") ||
        keys_suit(s, "trainer", "server") || !keys_suit(s, "trainer", "row_server"))
        return TALLY_OK;
    return tally_derived_add(
        s, (derived_value){"trainer", "row_server", "it has the given keys"});
}

static tally_status resolve_provisionally(settings *s)
{
    s->is_provisional = true;
    const tally_status status = tally_settings_resolve(s);

    s->is_provisional = false;
    return status;
}

/* The components follow from what the fixed defaults select.  That selection leaves out the keys
 * that may be meant for a member that the recipe chooses. */
tally_status plan_choose_components(settings *s, bool rate_is_for_sgd)
{
    s->mode = PLAN_FIXED;
    s->why_fixed = NULL;
    s->depends_on_rate = s->has_epoch_limit = false;
    s->derived_count = 0;

    TALLY_TRY(choose_server_by_keys(s));
    TALLY_TRY(resolve_provisionally(s));
    recipe r = recipe_of(s, NULL);

    if (majority_replace_vote(&r, keys_suit(s, "rule", adamw) ? adamw : NULL)) {
        TALLY_TRY(r.status);
        TALLY_TRY(resolve_provisionally(s));
        r = recipe_of(s, NULL);
    }
    if (has_open_admm_keys(&r)) choose_for_admm(&r);
    if (trains_model_on_data(&r)) choose_for_optimizer(&r, rate_is_for_sgd);
    objective_choose_components(&r);
    choose_muon_tensors(&r, "rule", "rule.tensors");
    choose_muon_tensors(&r, "outer", "outer.tensors");
    if (s->resolved->threads > 1 && rates_are_modeled(s->resolved))
        recipe_set_count(&r, "trainer.flops",
                         rates_of_threads(s->resolved->threads, 0).products,
                         "the modeled speed of the threads");
    plan_choose_precision(&r);
    TALLY_TRY(r.status);
    return tally_settings_resolve(s);
}
