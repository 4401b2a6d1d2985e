/* handover.c — passes what is still to be derived from a command, or a stored run, to the ranks. */

#include "run/checkpoint/description.h"
#include "run/config/names.h"
#include "run/plan/messages.h"
#include "run/plan/recipe.h"

#include <string.h>

tally_status recipe_set_default(tally_run *run)
{
    return tally_config_says(run, "recipe") ? TALLY_OK
                                            : tally_run_set(run, "recipe", "auto");
}

/* ---- a new run ---- */

/* Whether the recipe sets the option, or asks whether it was given. */
static bool depends_on(const settings *s, const char *name)
{
    static const char *const by_kind[] = {
        [RECIPE_GENERAL] = "",
        [RECIPE_IMAGE_FOLDER] = "model rule schedule epochs",
        [RECIPE_TABLE] = "model rule rate batch epochs",
        [RECIPE_HEAD] = "batch epochs",
        [RECIPE_CLASSIFIER] = "batch epochs",
        [RECIPE_LANGUAGE_MODEL] = ""};
    const recipe_mode *mode = &s->recipe;
    const bool resizes =
        s->resolved->global_batch || (mode->limits_batch && !s->resolved->steps);

    if (tally_config_field_is_of(name, "mix codec outer exchange"))
        return mode->derives && tally_settings_strategy(s, "mix") &&
               tally_settings_strategy(s, name);
    return tally_config_field_is_of(name, by_kind[recipe_kind_of(s)]) ||
           (mode->derives &&
            tally_config_field_is_of(name, "rule rate schedule warmup batch epochs")) ||
           (tally_selection_has(&s->selection, "proximal_layers") &&
            strcmp(name, "epochs") == 0) ||
           (mode->limits_rate && strcmp(name, "rate") == 0) ||
           (resizes && strcmp(name, "batch") == 0);
}

/* --global-batch-size overrides the batch size of a run file or a stored run. */
static bool is_given(const settings *s, const char *name)
{
    const setting *own = tally_settings_winner(s, name);
    const setting *global = tally_settings_winner(s, "global_batch");

    return own &&
           !(global && s->resolved->global_batch && own->origin < global->origin &&
             tally_config_field_is_of(name, "batch accumulate"));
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

tally_status recipe_leave_open(const tally_run *given, json_t *options)
{
    const settings *s = given->config;

    for (const tally_option *o = tally_config_about.options; o->name; o++)
        if ((depends_on(s, o->name) || recipe_messages_set(given, o->name)) &&
            !is_given(s, o->name) && !set_open(s, o->name, options))
            return TALLY_FAIL(MEMORY, "no memory for option %s", o->name);
    /* A pipeline divides the batch once its size is known. */
    if (json_is_null(json_object_get(options, "batch"))
            ? !tally_settings_winner(s, "accumulate")
            : s->resolved->global_batch && !is_given(s, "accumulate"))
        json_object_set_new(options, "accumulate", json_null());
    return TALLY_OK;
}

tally_status recipe_hand_over(const tally_run *given, json_t **options)
{
    const tally_config *o = given->options;

    *options = tally_config_json(o);
    if (!*options) return TALLY_FAIL(OPTION, "%s", tally_error_sentence());
    /* An implied warm-up is shortened when the number of steps is known. */
    if (o->warmup && !o->steps && !tally_config_says(given, "warmup"))
        json_object_del(*options, "warmup");
    return recipe_leave_open(given, *options);
}

/* ---- a stored run ---- */

tally_status recipe_recall(tally_run *run, const json_t *options)
{
    json_auto_t *description = NULL;

    TALLY_TRY(tally_description_find(&description, run->resume));
    const json_t *stored = json_object_get(description, "options");

    for (const tally_option *o = tally_config_about.options; o->name; o++) {
        const char *value = json_string_value(json_object_get(stored, o->name));
        const json_t *own = json_object_get(options, o->name);

        if (value && (json_is_null(own) ||
                      tally_config_field_is_of(
                          o->name, "rule schedule mix consistency compute")))
            TALLY_TRY(tally_run_set(run, o->name, value));
    }
    return TALLY_OK;
}

static const char *stored_value(const settings *s, const char *name)
{
    for (size_t i = 0; i < s->count; i++)
        if (s->at[i].origin == TALLY_FROM_MANIFEST && strcmp(s->at[i].name, name) == 0)
            return s->at[i].value;
    return NULL;
}

static bool has_members_of(const settings *s, const tally_about *strategy)
{
    for (const char *const *name = tally_strategy_options; *name; name++) {
        const char *preset = tally_strategy_value(strategy, *name),
                   *stored = stored_value(s, *name);
        const tally_family *family = tally_settings_family(*name);

        if (!preset || tally_config_field_is_of(*name, "rule rate") ||
            (stored &&
             tally_spec_member(family, preset) == tally_spec_member(family, stored)))
            continue;
        return false;
    }
    return true;
}

/* The presets of ADMM differ only in a key. */
static bool has_method_of(const char *trainer, const char *strategy)
{
    const char *method = strstr(trainer, ":method=");

    return method && strncmp(strchr(method, '=') + 1, strategy, strlen(strategy)) == 0;
}

void recipe_keep_stored(tally_run *run)
{
    settings *s = run->config;
    const setting *given = tally_settings_winner(s, "strategy");
    const char *trainer = stored_value(s, "trainer");

    if (!given || !trainer || !stored_value(s, "recipe") ||
        !(has_method_of(trainer, given->value) ||
          tally_trainer_has(
              (const void *)tally_spec_member(&tally_trainer_family, trainer),
              TALLY_STEPS_BY_RULE)) ||
        !has_members_of(s, tally_spec_member(&tally_strategy_family, given->value)))
        return;
    for (size_t i = 0; i < s->count; i++)
        if (strcmp(s->at[i].name, "strategy") == 0) {
            s->at[i].origin = TALLY_FROM_MANIFEST;
            s->at[i].value = given->value;
        }
}
