/* describe.c — a request as JSON.
 *
 * Elastic runs store this form, and compare it with that of a later command. */

#include "plan/store/describe.h"

#include "plan/method/auto_options.h"
#include "plan/plan.h"
#include "plan/recipe/recipe.h"
#include "plan/request/names.h"

#include <string.h>

/* Whether the plan sets an option of the request s, or asks whether it was given. */
static bool follows_facts(const settings *s, const recipe *r, const char *name)
{
    static const char *const by_kind[] = {
        [RECIPE_GENERAL] = "",
        [RECIPE_IMAGE_FOLDER] = "model rule schedule epochs",
        [RECIPE_TABLE] = "model rule rate batch epochs",
        [RECIPE_HEAD] = "batch epochs",
        [RECIPE_CLASSIFIER] = "batch epochs",
        [RECIPE_LANGUAGE_MODEL] = ""};
    const bool derives = r->settings->mode != PLAN_FIXED;
    const bool resizes =
        s->resolved->global_batch || (plan_limits_batch(r) && !s->resolved->steps);

    if (strcmp(name, "exchange") == 0 &&
        tally_derived_find(r->settings, "exchange.feedback"))
        return derives && tally_settings_strategy(s, name);
    if (tally_config_field_is_of(name, "mix codec outer exchange"))
        return (derives || r->settings->depends_on_rate) &&
               tally_settings_strategy(s, "mix") && tally_settings_strategy(s, name);
    return tally_config_field_is_of(name, by_kind[r->kind]) ||
           (derives &&
            tally_config_field_is_of(name, "rule rate schedule warmup batch epochs")) ||
           (tally_selection_has(&s->selection, "proximal_layers") &&
            strcmp(name, "epochs") == 0) ||
           (r->settings->depends_on_rate &&
            tally_config_field_is_of(
                name, "rule schedule warmup batch epochs consistency")) ||
           (plan_limits_rate(r) && strcmp(name, "rate") == 0) ||
           (resizes && strcmp(name, "batch") == 0);
}

static bool follows_ranks(const recipe *r, const char *name)
{
    if (!plan_chooses_messages(r)) return false;
    if (strcmp(name, "bucket") == 0) return synchronous_sizes_buckets(r);
    return strcmp(name, "exchange") == 0 && synchronous_averages_halves(r);
}

static bool set_open(const settings *s, const char *name, json_t *options)
{
    const char *strategy = tally_settings_strategy(s, name);

    for (const setting *x = s->at; x < s->at + s->count; x++)
        if (tally_setting_key(x, name) && x == tally_settings_winner(s, x->name) &&
            json_object_set_new(options, x->name, json_string(x->value)) != 0)
            return false;
    return json_object_set_new(options, name, json_null()) == 0 &&
           (!strategy ||
            json_object_set_new(options, "strategy", json_string(strategy)) == 0);
}

static bool leave_open(settings *s, settings *plan, json_t *options)
{
    const recipe planned = recipe_of(plan, NULL), requested = recipe_of(s, NULL);

    /* An implied warm-up is shortened when the number of steps is known. */
    if (s->resolved->warmup && !s->resolved->steps && !plan_is_given(s, "warmup"))
        json_object_del(options, "warmup");
    for (const tally_option *o = tally_config_about.options; o->name; o++)
        if ((follows_facts(s, &planned, o->name) ||
             follows_ranks(&requested, o->name)) &&
            !plan_is_given(s, o->name) && !set_open(s, o->name, options))
            return false;
    /* A pipeline divides the batch once its size is known. */
    const bool divides =
        json_is_null(json_object_get(options, "batch")) || s->resolved->global_batch;

    return !divides || plan_is_given(s, "accumulate") ||
           json_object_set_new(options, "accumulate", json_null()) == 0;
}

static bool name_strategy(const settings *s, json_t *options)
{
    return json_object_set_new(
               options, "strategy",
               json_string(tally_settings_winner(s, "strategy")->value)) == 0;
}

static bool leave_choice_open(const settings *s, json_t *options)
{
    for (const tally_option *o = tally_config_about.options; o->name; o++)
        if ((auto_sets(o->name) || strcmp(o->name, "balance") == 0) &&
            !tally_settings_given(s, o->name))
            json_object_del(options, o->name);
    if (!plan_is_given(s, "trainer") && !tally_settings_given(s, "consistency"))
        json_object_del(options, "consistency");
    return name_strategy(s, options);
}

tally_status plan_describe(settings *request, settings *plan, bool has_chosen,
                           json_t **options)
{
    json_auto_t *planned = tally_config_json(plan->resolved);
    bool fits = true;

    *options = tally_config_json(request->resolved);
    if (!*options || !planned) return TALLY_FAIL(OPTION, "%s", tally_error_sentence());
    for (const tally_option *o = tally_config_about.options; o->name; o++)
        if (tally_config_field_is_of(o->name, PLANNED_OPTIONS " balance"))
            fits &= json_object_set(*options, o->name,
                                    json_object_get(planned, o->name)) == 0;
    fits &= leave_open(request, plan, *options);
    if (auto_is_requested(request) && !has_chosen)
        fits &= leave_choice_open(request, *options);
    return fits ? TALLY_OK : TALLY_FAIL(MEMORY, "no memory for the options");
}

/* ---- run files ---- */

static bool leave_holdout_open(const settings *s, json_t *options)
{
    return plan_is_given(s, "validate") || strcmp(s->resolved->holdout, "0") != 0 ||
           set_open(s, "validate", options);
}

/* A flag beside the run file may need one level, for equal bits or for the message of each rank.
 * A vote keeps its keys if the file adds Signum, which would then name the paper's method. */
static bool leave_levels_open(settings *s, settings *plan, json_t *options)
{
    const recipe planned = recipe_of(plan, NULL);

    return !tally_derived_find(plan, "exchange.levels") ||
           plan_is_given(s, "exchange") || auto_is_requested(s) ||
           (planned.has[CAP_optional_feedback] && !plan_is_given(s, "rule")) ||
           set_open(s, "exchange", options);
}

/* An option with given keys stays one line, so that a key can be edited there. */
static bool leave_server_open(const settings *s, json_t *options)
{
    static const char *const names[] = {"trainer", "consistency", "codec", "patience"};

    for (size_t i = 0; i < sizeof names / sizeof *names; i++)
        if (!tally_settings_given(s, names[i]) && !set_open(s, names[i], options))
            return false;
    return name_strategy(s, options);
}

tally_status plan_describe_run_file(settings *request, settings *plan, bool has_chosen,
                                    json_t **options)
{
    const bool derives = auto_derives_recipe(plan);

    TALLY_TRY(plan_describe(request, plan, has_chosen, options));
    bool fits = !derives || leave_holdout_open(request, *options);

    fits &= leave_levels_open(request, plan, *options);
    if (derives && auto_is_async(request) && !has_chosen)
        fits &= leave_server_open(request, *options);
    /* Fewer hosts may need another accumulation. */
    if (auto_is_requested(request) && !has_chosen && request->resolved->pipeline == 1 &&
        !tally_settings_given(request, "accumulate"))
        json_object_del(*options, "accumulate");
    return fits ? TALLY_OK : TALLY_FAIL(MEMORY, "no memory for the options");
}
