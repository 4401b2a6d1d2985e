/* options.c — the options that --strategy auto sets. */

#include "run/auto/options.h"

#include "base/option.h"
#include "base/text.h"
#include "run/config/advice/remedy.h"
#include "run/config/names.h"

#include <stdio.h>
#include <string.h>

static const char *const chosen[] = {"exchange", "codec", "mix", "outer"};

enum { CHOSEN = sizeof chosen / sizeof *chosen };

/* These change only on unequal hosts. */
static const char *const dividing[] = {"balance", "trainer", "consistency"};

enum { DIVIDING = sizeof dividing / sizeof *dividing };

static bool is_dividing(const char *name)
{
    for (size_t i = 0; i < DIVIDING; i++)
        if (strcmp(name, dividing[i]) == 0) return true;
    return false;
}

static const setting *strategy_of(const tally_run *run)
{
    return run->config ? tally_settings_winner(run->config, "strategy") : NULL;
}

bool auto_is_requested(const tally_run *run)
{
    const setting *strategy = strategy_of(run);

    return strategy && tally_spec_provides(&tally_strategy_family, strategy->value,
                                           "automatic_strategy");
}

bool auto_sets(const char *name)
{
    for (size_t i = 0; i < CHOSEN; i++)
        if (strcmp(name, chosen[i]) == 0) return true;
    return false;
}

const char *auto_describe_value(const tally_about *strategy, const char *option)
{
    return tally_provides(strategy, NULL, "automatic_strategy") && auto_sets(option)
               ? "chosen at the start"
               : tally_strategy_value(strategy, option);
}

/* ---- options that are handed on as JSON ---- */

tally_status auto_leave_open(const tally_run *given, json_t *options)
{
    const setting *strategy = strategy_of(given);

    if (!strategy || !auto_is_requested(given)) return TALLY_OK;
    for (size_t i = 0; i < CHOSEN; i++)
        if (!tally_config_says(given, chosen[i])) json_object_del(options, chosen[i]);
    if (!tally_config_says(given, "balance")) json_object_del(options, "balance");
    /* The trainer is always handed on, for its keys.  An open consistency model lets it change. */
    if (!tally_settings_winner(given->config, "trainer") &&
        !tally_config_says(given, "consistency"))
        json_object_del(options, "consistency");
    if (json_object_set_new(options, "strategy", json_string(strategy->value)))
        return TALLY_FAIL(MEMORY, "no memory for the options");
    return TALLY_OK;
}

tally_status auto_fill_in(const tally_run *run, json_t *options)
{
    json_auto_t *all = tally_config_json(run->options);

    json_object_del(options, "strategy");
    for (const tally_option *o = tally_config_about.options; o->name; o++)
        if ((auto_sets(o->name) || is_dividing(o->name)) &&
            json_object_set(options, o->name, json_object_get(all, o->name)))
            return TALLY_FAIL(MEMORY, "no memory for the options");
    return TALLY_OK;
}

/* ---- what the user has decided ---- */

/* The option that the user has set and that decides c, or NULL. */
static const tally_choice *decider_of(const tally_choice *c)
{
    if (c->given) return c;
    if (c->strategy || !c->changed) return NULL;
    return c->implied_by;
}

bool auto_fixed_flags(const tally_run *run, char *text, size_t size)
{
    const tally_selection *s = &((const settings *)run->config)->selection;
    const tally_choice *trainer = tally_selection_option(s, "trainer");
    const tally_choice *zero = tally_selection_option(s, "zero");
    const tally_choice *fixed[CHOSEN + 2] = {NULL};
    char flag[TALLY_FLAG_MOST];
    size_t used = 0;

    if (!tally_provides(trainer->member, trainer->keys, "synchronous"))
        fixed[0] = decider_of(trainer);
    if (zero->changed) fixed[1] = zero;
    for (size_t i = 0; i < CHOSEN; i++)
        fixed[2 + i] = decider_of(tally_selection_option(s, chosen[i]));
    text[0] = '\0';
    for (size_t i = 0; i < CHOSEN + 2; i++)
        if (fixed[i] && !strstr(text, tally_option_flag(fixed[i]->option->name, flag)))
            tally_text_append(text, size, &used, "%s%s", used ? " and " : "", flag);
    return used > 0;
}

/* ---- candidates ---- */

static tally_status check_others_stay(const tally_selection *before,
                                      const tally_selection *after)
{
    for (const tally_option *o = tally_config_about.options; o->name; o++) {
        const char *a = tally_selection_option(before, o->name)->value;
        const char *b = tally_selection_option(after, o->name)->value;

        if (auto_sets(o->name) || is_dividing(o->name)) continue;
        if (strcmp(a ? a : "", b ? b : "") != 0)
            return TALLY_FAIL(OPTION, "option %s would change", o->name);
    }
    return TALLY_OK;
}

static tally_status apply_flags(const tally_run *run, const char *flags,
                                tally_run *changed)
{
    tally_remedy remedy = {0};

    snprintf(remedy.added, sizeof remedy.added, " %s", flags);
    return tally_remedy_apply(&remedy, run, changed);
}

tally_status auto_try_flags(const tally_run *run, const char *flags, tally_run *changed)
{
    tally_conflict conflict;
    tally_run unchanged;

    TALLY_TRY(apply_flags(run, flags, changed));
    const tally_selection *s = &((const settings *)changed->config)->selection;

    if (tally_conflict_find(s, &conflict))
        return TALLY_FAIL(OPTION, "%s conflicts with the other options", flags);
    /* The selection of `run` itself has defaults that came from the data. */
    tally_status status = apply_flags(run, "", &unchanged);

    if (!status)
        status = check_others_stay(&((const settings *)unchanged.config)->selection, s);
    tally_config_close(&unchanged);
    return status;
}

/* ---- the choice ---- */

static tally_status copy_chosen(const tally_config *from, tally_run *to)
{
    char value[TALLY_SPEC_MOST];

    for (size_t i = 0; i < CHOSEN; i++) {
        TALLY_TRY(tally_option_print(tally_settings_option(chosen[i]), from, value,
                                     sizeof value));
        TALLY_TRY(tally_config_record(to, chosen[i], value));
    }
    return TALLY_OK;
}

static tally_status set_resolved(tally_run *run, const char *name, const char *value)
{
    TALLY_TRY(tally_run_set(run, name, value));
    return tally_config_record(run, name, value);
}

/* The server has all keys of the synchronous trainer, and keeps their values. */
static tally_status change_trainer(tally_run *run, const tally_about *trainer)
{
    const char *keys = strchr(run->options->trainer, ':');
    char spec[TALLY_SPEC_MOST];
    void *values;

    TALLY_TRY(
        tally_options_open(trainer->name, trainer, keys ? keys + 1 : NULL, &values));
    const tally_status status = tally_spec_print(trainer, values, spec, sizeof spec);

    tally_options_close(trainer, values);
    return status ? status : set_resolved(run, "trainer", spec);
}

static const char *value_of(const json_t *options, const char *name)
{
    return json_string_value(json_object_get(options, name));
}

tally_status auto_adopt_division(tally_run *run, const json_t *options)
{
    const tally_about *trainer =
        tally_spec_member(&tally_trainer_family, value_of(options, "trainer"));

    if (strcmp(value_of(options, "balance"), "true") == 0)
        return set_resolved(run, "balance", "true");
    if (tally_provides(trainer, NULL, "synchronous")) return TALLY_OK;
    TALLY_TRY(set_resolved(run, "consistency", value_of(options, "consistency")));
    return change_trainer(run, trainer);
}

/* Resolving renews the selection, but would lose what opening the data has recorded in the
 * options, so the run keeps its own. */
tally_status auto_adopt(tally_run *run, const json_t *options)
{
    settings *s = run->config;
    tally_config *own = s->resolved;

    for (size_t i = 0; i < CHOSEN; i++) {
        const char *value = value_of(options, chosen[i]);

        if (value && !tally_config_says(run, chosen[i]))
            TALLY_TRY(tally_run_set(run, chosen[i], value));
    }
    s->resolved = NULL;
    tally_status status = tally_config_resolve(run);
    tally_config *fresh = s->resolved;

    run->options = s->resolved = own;
    if (!status) status = copy_chosen(fresh, run);
    tally_options_close(&tally_config_about, fresh);
    return status;
}
