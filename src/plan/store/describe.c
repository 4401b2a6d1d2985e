/* describe.c — a request as JSON, with null for each option that it leaves to the plan. */

#include "plan/plan.h"
#include "plan/recipe/recipe.h"
#include "plan/request/names.h"

/* Whether the strategy searches for a method. */
static bool searches(const settings *s)
{
    return plan_strategy_has(s, "automatic_strategy") ||
           plan_strategy_has(s, "fitted_server");
}

static bool is_open(const settings *s, const settings *plan, const char *name,
                    bool has_chosen)
{
    const tally_choice *c = tally_selection_option(&s->selection, name);
    char reason[DERIVED_REASON_MAX];

    if (plan_is_given(s, name)) return false;
    if (tally_config_field_is_of(name, "model")) return c->implied_by;
    if (tally_config_field_is_of(name, "balance patience"))
        return searches(s) && !has_chosen;
    /* A pipeline has divided a given batch between these two already. */
    if (tally_config_field_is_of(name, "accumulate") && s->resolved->pipeline > 1)
        return !plan_is_given(s, "batch") || s->resolved->global_batch;
    /* With given keys these stay one line, so that a key can be edited there. */
    if (tally_config_field_is_of(name, "trainer consistency") && c->given) return false;
    if (tally_config_field_is_of(name, "trainer consistency mix outer exchange codec"))
        return !has_chosen && (!c->given || tally_derived_reason(plan, name, reason));
    return tally_config_field_is_of(name, PLANNED_OPTIONS " validate");
}

static bool set_open(const settings *s, const char *name, json_t *options)
{
    for (const setting *x = s->at; x < s->at + s->count; x++)
        if (tally_setting_key(x, name) && x == tally_settings_winner(s, x->name) &&
            json_object_set_new(options, x->name, json_string(x->value)) != 0)
            return false;
    return json_object_set_new(options, name, json_null()) == 0;
}

tally_status plan_describe(const settings *request, const settings *plan,
                           bool has_chosen, json_t **options)
{
    const setting *strategy = tally_settings_winner(request, "strategy");
    json_auto_t *planned = tally_config_json(plan->resolved);
    bool fits = true;

    *options = tally_config_json(request->resolved);
    if (!*options || !planned) return TALLY_FAIL(OPTION, "%s", tally_error_sentence());
    for (const tally_option *o = tally_config_about.options; o->name; o++) {
        if (is_open(request, plan, o->name, has_chosen))
            fits &= set_open(request, o->name, *options);
        else if (tally_config_field_is_of(o->name, PLANNED_OPTIONS " balance") ||
                 (tally_config_field_is_of(o->name, "model") &&
                  tally_derived_find(plan, "model.dropout")) ||
                 (request->resume.is_resumed &&
                  tally_config_field_is_of(o->name, "batch_norm")))
            fits &=
                !json_object_set(*options, o->name, json_object_get(planned, o->name));
    }
    if (strategy && !(searches(request) && (has_chosen || request->resume.is_resumed)))
        fits &=
            !json_object_set_new(*options, "strategy", json_string(strategy->value));
    return fits ? TALLY_OK : TALLY_FAIL(MEMORY, "no memory for the options");
}
