/* components.c — how much of a run's recipe is derived, and the components that it then has.
 *
 * A learning rate is chosen for one optimizer, batch size and schedule.  So under --recipe auto a
 * command with --lr or --optimizer keeps the fixed defaults of the others, and so does a method
 * whose own options are in units of SGD's step. */

#include "base/option.h"
#include "base/spec/pairs.h"
#include "run/plan/job.h"
#include "run/plan/plan.h"

#include <stdlib.h>

static const char adamw[] = "adamw";

/* ---- training with an optimizer ---- */

static bool trains_model_on_data(const tally_selection *s)
{
    return tally_selection_option(s, "task")->read && !tally_selection_has(s, "task") &&
           !s->facts.own_objective;
}

static bool suits_adaptive_optimizer(const tally_selection *s)
{
    static const char *const specific[] = {
        "estimator",           "prox",         "batch_schedule",    "rate_scaling",
        "momentum_correction", "trainer.damp", "trainer.compensate"};

    for (size_t i = 0; i < sizeof specific / sizeof *specific; i++)
        if (tally_selection_has(s, specific[i])) return false;
    if (tally_selection_has(s, "mix")) return tally_selection_has(s, "averaged_rounds");
    return tally_selection_has(s, "synchronous") ||
           tally_selection_has(s, "gathered_pushes") ||
           tally_selection_has(s, "predicted_weights") ||
           tally_selection_has(s, "asynchronous_rounds") ||
           tally_selection_has(s, "update_per_push");
}

/* The plain SGD of a parameter server stands for the default optimizer without its momentum. */
static bool is_general_default(const tally_selection *s, const tally_choice *optimizer)
{
    if (optimizer->strategy)
        return tally_provides(optimizer->member, NULL, "plain_sgd");
    return !optimizer->implied_by || optimizer->is_fallback ||
           optimizer->implied_by == tally_selection_option(s, "trainer");
}

/* A key that AdamW lacks, as in --optimizer.beta 0.8, selects the optimizer that has it. */
static bool keys_suit_adamw(const settings *s)
{
    const tally_about *about = tally_spec_member(&tally_rule_family, adamw);

    for (size_t i = 0; i < s->count; i++) {
        const char *key = tally_setting_key(&s->at[i], "rule");

        if (key && !tally_options_find(about, key)) return false;
    }
    return true;
}

/* As a key of its own, or of a layer in its lines. */
static bool model_says_sync(const plan_job *j)
{
    tally_substring lines = j->recipe.given(&j->recipe, "model.lines");

    return j->recipe.given(&j->recipe, "model.sync").at ||
           (lines.at && tally_clause_value(&(tally_clause){.words = lines}, "sync").at);
}

static bool has_mix_of_strategy(const plan_job *j)
{
    const setting *strategy = tally_settings_winner(j->settings, "strategy");
    const char *mix =
        strategy
            ? tally_strategy_value(
                  tally_spec_member(&tally_strategy_family, strategy->value), "mix")
            : NULL;

    return mix &&
           tally_spec_member(&tally_mix_family, mix) == plan_choice(j, "mix")->member;
}

static void choose_for_optimizer(plan_job *j)
{
    settings *s = j->settings;
    plan_mode *mode = &s->mode;
    recipe *r = &j->recipe;
    const tally_choice *optimizer = plan_choice(j, "rule"),
                       *model = plan_choice(j, "model"), *rate = plan_choice(j, "rate");
    const bool is_named = plan_is_given(s, "rule");
    const bool is_general = !is_named && is_general_default(&s->selection, optimizer);
    const bool is_replaceable = is_general && keys_suit_adamw(s);
    const bool is_standard = suits_adaptive_optimizer(&s->selection);

    mode->derives = s->resolved->recipe == RECIPE_DERIVED ||
                    (is_standard && !is_named && !rate->given &&
                     (is_general ? is_replaceable : plan_has(j, "derived_rate")));
    mode->limits_batch = !mode->derives && is_standard;
    mode->limits_rate = !(mode->derives && is_replaceable) && !rate->given &&
                        !rate->changed && plan_has(j, "momentum_sgd");
    mode->is_table =
        plan_has(j, "csv_columns") &&
        (mode->derives || (is_standard && optimizer->strategy && !model->given));
    if (mode->derives && is_replaceable)
        r->choose(r, "rule", adamw, "its learning rate can be derived");
    else if (is_replaceable && is_standard &&
             tally_implied_default(model->member, "rule").at)
        r->choose(r, "rule", NULL, "the model needs it under any strategy");
    if (mode->derives || mode->is_table)
        r->choose(r, "schedule", "cosine", "the last steps are small");
    if (mode->derives && is_standard && !is_named) server_choose_consistency(r);
    if (!model_says_sync(j))
        r->choose(r, "batch_norm", "auto",
                  "local statistics if gradients are compressed");
    if (has_mix_of_strategy(j)) rounds_choose_last(r);
}

/* ---- pdADMM ---- */

/* A run that was stored with them, or a new one that names the trainer but no strategy. */
static bool has_trainer_defaults(const settings *s)
{
    const char *stored = tally_settings_stored(s, "trainer");

    if (!stored)
        return s->resolved->recipe == RECIPE_AUTO && !plan_is_given(s, "strategy");
    const char *norm = tally_spec_value(NULL, stored, "input_norm").at;

    return !norm || !(strtod(norm, NULL) > 0);
}

/* A resolved spec always names its variant, and so stays as it is. */
static void choose_for_admm(plan_job *j)
{
    recipe *r = &j->recipe;

    if (r->given(r, "trainer.variant").at || has_trainer_defaults(j->settings)) return;
    if (j->settings->resolved->recipe == RECIPE_DERIVED ||
        !(plan_has(j, "graph_nodes") || admm_is_hand_tuned(r)))
        admm_choose_keys(r);
}

/* ---- all components ---- */

/* They follow from what the fixed defaults select.  The optimizer's keys are left out of that, since
 * they may be meant for the one that the recipe chooses. */
tally_status plan_resolve(tally_run *request)
{
    settings *s = request->config;

    if (!s) return tally_config_resolve(request);
    s->mode = (plan_mode){0};
    s->derived_count = 0;
    if (!tally_config_says(request, "recipe") && !s->request.derives_precision)
        return tally_config_resolve(request);
    s->skips_optimizer_keys = true;
    const tally_status status = tally_config_resolve(request);

    s->skips_optimizer_keys = false;
    TALLY_TRY(status);
    plan_job j = plan_job_of(request, NULL);

    if (s->resolved->recipe != RECIPE_FIXED) {
        if (plan_has(&j, "parallel_admm")) choose_for_admm(&j);
        if (trains_model_on_data(&s->selection)) choose_for_optimizer(&j);
    }
    plan_choose_precision(&j);
    TALLY_TRY(j.status);
    return tally_config_resolve(request);
}
