/* recipe_mode.c — how much of a run's recipe is derived, and the components that it then has.
 *
 * A learning rate is chosen for one optimizer, batch size and schedule.  So under --recipe auto a
 * command with --lr or --optimizer keeps the fixed defaults of the others, and so does a method
 * whose own options are in units of SGD's step. */

#include "run/config/recipe_mode.h"

#include "base/option.h"
#include "run/config/precedence.h"

#include <stdio.h>
#include <string.h>

static const char adamw[] = "adamw";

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

/* Such a last round takes the plain mean of the ranks' updates. */
static bool can_end_rounds(const tally_selection *s)
{
    return !tally_selection_has(s, "aggregate") &&
           !tally_selection_has(s, "signs_only") &&
           !tally_selection_has(s, "false_gradients") &&
           !tally_selection_has(s, "corrupt_messages") &&
           !tally_selection_has(s, "outer_proposal");
}

static bool model_says_sync(const settings *s)
{
    const setting *model = tally_settings_winner(s, "model");

    return tally_settings_winner(s, "model.sync") ||
           (model && strstr(model->value, "sync="));
}

/* Sparse or coarse messages delay a part of each gradient by more than replies can predict. */
static bool suits_lookahead(const tally_selection *s)
{
    return tally_selection_option(s, "consistency")->read &&
           tally_selection_has(s, "update_per_push") &&
           (!tally_selection_has(s, "codec") ||
            tally_selection_has(s, "low_distortion"));
}

/* ---- pdADMM ---- */

/* The trainer's own defaults suit graphs, with their few samples and many features.  Other data
 * gets the values below; with input_norm, the trainer adapts layer 1 to the samples. */
#define COMMON_KEYS                                                                    \
    "admm:method=pdadmm,precondition=true,init=mirrored,grow=none,refresh=10,nu=0.01,rho=0.042,mu=0.01,"

static const char for_classes[] = COMMON_KEYS "input_norm=1.5,first=0.3,iterations=40";
static const char for_regression[] =
    COMMON_KEYS "input_norm=4,first=0.5,iterations=100";

/* The text from the value of a key on, or NULL if the user has not given it. */
static const char *given_key(const settings *s, const char *key)
{
    const setting *spec = tally_settings_winner(s, "trainer");
    char name[TALLY_NAME_MOST];

    snprintf(name, sizeof name, "trainer.%s", key);
    const setting *own = tally_settings_winner(s, name);

    if (own) return own->value;
    if (!spec || tally_settings_strategy(s, "trainer")) return NULL;
    snprintf(name, sizeof name, "%s=", key);
    const char *pair = strstr(spec->value, name);

    return pair ? pair + strlen(name) : NULL;
}

/* These values were chosen for the fixed defaults of the others. */
static bool is_hand_tuned(const settings *s)
{
    static const char *const keys[] = {"nu", "rho", "mu", "deviation", "first"};
    const char *grow = given_key(s, "grow"), *iterations = given_key(s, "iterations");

    for (size_t i = 0; i < sizeof keys / sizeof *keys; i++)
        if (given_key(s, keys[i])) return true;
    return tally_selection_has(&s->selection, "fixed_grid") ||
           (grow && strncmp(grow, "none", 4) != 0) ||
           (iterations && iterations[strcspn(iterations, "x,")] == 'x');
}

/* A run that was stored with them, or a new one that names the trainer but no strategy. */
static bool has_fixed_defaults(const settings *s)
{
    for (size_t i = 0; i < s->count; i++)
        if (s->at[i].origin == TALLY_FROM_MANIFEST &&
            strcmp(s->at[i].name, "trainer") == 0)
            return !strstr(s->at[i].value, "input_norm=") ||
                   strstr(s->at[i].value, "input_norm=0,");
    return s->resolved->recipe == RECIPE_AUTO && !tally_settings_winner(s, "strategy");
}

/* A resolved spec always names its variant, and so stays as it is. */
static const char *choose_admm_trainer(const settings *s)
{
    const tally_selection *chosen = &s->selection;

    if (!tally_selection_has(chosen, "parallel_admm") || given_key(s, "variant") ||
        has_fixed_defaults(s))
        return NULL;
    if (s->resolved->recipe == RECIPE_AUTO &&
        (tally_selection_has(chosen, "graph_nodes") || is_hand_tuned(s)))
        return NULL;
    return tally_selection_has(chosen, "data.target") ? for_regression : for_classes;
}

/* ---- the mode ---- */

recipe_mode recipe_mode_choose(const settings *s)
{
    const tally_selection *chosen = &s->selection;
    const tally_choice *optimizer = tally_selection_option(chosen, "rule");
    const tally_choice *model = tally_selection_option(chosen, "model");
    const tally_choice *rate = tally_selection_option(chosen, "rate");
    recipe_mode mode = {0};

    if (s->resolved->recipe != RECIPE_FIXED) mode.trainer = choose_admm_trainer(s);
    if (s->resolved->recipe == RECIPE_FIXED || !trains_model_on_data(chosen))
        return mode;
    const bool is_named = tally_settings_winner(s, "rule") != NULL;
    const bool is_general = !is_named && is_general_default(chosen, optimizer);
    const bool is_replaceable = is_general && keys_suit_adamw(s);
    const bool is_standard = suits_adaptive_optimizer(chosen);

    mode.derives =
        s->resolved->recipe == RECIPE_DERIVED ||
        (is_standard && !is_named && !rate->given &&
         (is_general ? is_replaceable : tally_selection_has(chosen, "derived_rate")));
    mode.limits_batch = !mode.derives && is_standard;
    mode.is_table =
        tally_selection_has(chosen, "csv_columns") &&
        (mode.derives || (is_standard && optimizer->strategy && !model->given));
    mode.chooses_batch_norm = !model_says_sync(s);
    mode.ends_rounds = can_end_rounds(chosen);
    mode.keeps_model_optimizer = is_replaceable && is_standard &&
                                 tally_implied_default(model->member, "rule").at;
    if (mode.derives && is_replaceable) mode.optimizer = adamw;
    if (mode.derives && is_standard && !is_named && suits_lookahead(chosen))
        mode.consistency = "lookahead";
    if (mode.derives || mode.is_table) mode.schedule = "cosine";
    mode.limits_rate = !mode.optimizer && !rate->given && !rate->changed &&
                       tally_selection_has(chosen, "momentum_sgd");
    return mode;
}

const char *recipe_mode_default(const recipe_mode *mode, const char *option)
{
    if (strcmp(option, "rule") == 0) return mode->optimizer;
    if (strcmp(option, "consistency") == 0) return mode->consistency;
    if (strcmp(option, "batch_norm") == 0)
        return mode->chooses_batch_norm ? "auto" : NULL;
    return strcmp(option, "schedule") == 0 ? mode->schedule : NULL;
}
