/* setting_check.c — checks one setting by itself, as it arrives: its name and its value. */

#include "base/option.h"
#include "base/status.h"
#include "base/text.h"
#include "data/holdout.h"
#include "plan/request/names.h"
#include "plan/request/settings.h"

#include <stdio.h>
#include <string.h>

static const char who[] = "tally train"; /* the prefix of errors in plain options */

static tally_status check_member(const tally_family *family, const char *spec)
{
    const tally_about *about;
    void *opened;

    TALLY_TRY(tally_family_open(family, spec, &about, &opened));
    tally_options_close(about, opened);
    return TALLY_OK;
}

static tally_status check_spec(const tally_family *family, const char *spec)
{
    char one[TALLY_SPEC_MOST];

    if (tally_spec_is_word(family, spec)) return TALLY_OK;
    if (!tally_spec_may_join(family)) return check_member(family, spec);
    while (spec) {
        tally_spec_take_member(family, &spec, one);
        TALLY_TRY(check_member(family, one));
    }
    return TALLY_OK;
}

static tally_status check_plain(const char *name, const char *typed, const char *value)
{
    void *scratch;
    tally_status status;

    TALLY_TRY(tally_options_open(who, &tally_config_about, NULL, &scratch));
    status = tally_option_set(who, tally_options_find(&tally_config_about, name), typed,
                              scratch, value);
    tally_options_close(&tally_config_about, scratch);
    return status;
}

/* Paths, and the names of columns. */
static bool may_have_comma(const char *name)
{
    return strncmp(name, "data.", 5) == 0 &&
           tally_config_field_is_of(
               name + 5,
               "train test file dir labels validation test_labels validation_labels "
               "label target ignore words numbers text columns endpoints weight split");
}

/* "rule.beta2": the part before the dot must be a family. */
static tally_status check_key(const char *name, const char *value)
{
    char prefix[TALLY_LABEL_MOST];
    const char *nearest = NULL;

    snprintf(prefix, sizeof prefix, "%.*s", (int)strcspn(name, "."), name);
    if (tally_settings_family(prefix)) {
        if (strchr(value, ',') && !may_have_comma(name) &&
            !(strcmp(prefix, "game") == 0 && *value == '('))
            return TALLY_FAIL(OPTION, "%s=%s: a value cannot contain a comma", name,
                              value);
        return TALLY_OK;
    }
    if (tally_settings_option(prefix))
        return TALLY_FAIL(OPTION, "%s takes a plain value and has no option %s", prefix,
                          strchr(name, '.') + 1);
    for (const tally_option *o = tally_config_about.options; o->name; o++)
        if (tally_settings_family(o->name))
            tally_text_nearer(prefix, o->name, &nearest);
    if (nearest)
        return TALLY_FAIL(OPTION, "there is no option %s; did you mean %s%s?", name,
                          nearest, strchr(name, '.'));
    return TALLY_FAIL(OPTION, "there is no option %s", name);
}

bool tally_config_knows(const char *name, const char **nearest)
{
    char field[TALLY_LABEL_MOST];

    tally_config_field(name, field);
    if (strchr(field, '.') || strcmp(field, "strategy") == 0 ||
        tally_settings_option(field))
        return true;
    for (const tally_option *o = tally_config_about.options; o->name; o++)
        tally_text_nearer(field, o->name, nearest);
    tally_text_nearer(field, "strategy", nearest);
    tally_alias_nearer(TALLY_ALIAS_FLAG, NULL, field, nearest);
    return false;
}

/* The model of a player, with or without brackets. */
static tally_status check_player(const char *spec)
{
    char inner[TALLY_SPEC_MOST];
    size_t n = strlen(spec);

    if (n < 3 || spec[0] != '(' || spec[n - 1] != ')')
        return check_member(&tally_model_family, spec);
    snprintf(inner, sizeof inner, "%.*s", (int)(n - 2), spec + 1);
    return check_member(&tally_model_family, inner);
}

/* Names the flag of the first key in "pdadmm:bits=4", if a component of the strategy has it. */
static tally_status refuse_strategy_keys(const char *spec)
{
    const tally_about *strategy = tally_spec_member(&tally_strategy_family, spec);
    const int name = (int)strcspn(spec, ":");
    const char *pair = spec + name + 1, *value = pair + strcspn(pair, "=,");
    char key[TALLY_LABEL_MOST], flag[TALLY_FLAG_MOST],
        example[TALLY_CHOICE_TEXT_MOST] = "powersgd --exchange.rank 2";

    snprintf(key, sizeof key, "%.*s", (int)(value - pair), pair);
    for (const char *const *option = tally_strategy_options;
         strategy && *value == '=' && *option; option++) {
        const tally_family *family = tally_settings_family(*option);
        const char *preset = tally_strategy_value(strategy, *option);
        const tally_about *member =
            family && preset ? tally_spec_member(family, preset) : NULL;

        if (!member || !tally_options_find(member, key)) continue;
        tally_text_append(example, sizeof example, &(size_t){0}, "%.*s %s.%s %.*s",
                          name, spec, tally_option_flag(*option, flag), key,
                          (int)strcspn(value + 1, ","), value + 1);
        break;
    }
    return TALLY_FAIL(
        OPTION,
        "strategy %s: a strategy has no options; set those of its components, as in --strategy %s",
        spec, example);
}

tally_status tally_setting_check(const char *field, const char *typed,
                                 const char *value)
{
    const char *nearest = NULL;
    const tally_about *row;
    char near[TALLY_LABEL_MOST];
    double size;

    if (strcmp(field, "validate") == 0) return tally_holdout_parse(value, &size);
    if (strchr(field, '.')) return check_key(field, value);
    if (strcmp(field, "strategy") == 0 && strchr(value, ':'))
        return refuse_strategy_keys(value);
    if (strcmp(field, "strategy") == 0)
        return tally_error_set_cause(
            tally_family_find(&tally_strategy_family, value, &row), TALLY_CAUSE_USAGE);
    if (strcmp(field, "data") == 0 && tally_config_is_path(value)) return TALLY_OK;
    if (strcmp(field, "model") == 0 && tally_players_model(value) != value)
        return check_player(tally_players_model(value));
    if (tally_settings_family(field))
        return check_spec(tally_settings_family(field), value);
    if (tally_config_knows(field, &nearest)) return check_plain(field, typed, value);
    const char *advice = tally_alias_advice(TALLY_ALIAS_FLAG, NULL, field);
    if (advice) return TALLY_FAIL(OPTION, "there is no option %s; %s", field, advice);
    if (!nearest) return TALLY_FAIL(OPTION, "there is no option %s", field);
    snprintf(near, sizeof near, "%s", nearest);
    for (char *p = near; *p; p++)
        if (*p == '_') *p = '-';
    return TALLY_FAIL(OPTION, "there is no option %s; did you mean %s?", field, near);
}
