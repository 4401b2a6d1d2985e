/* precedence.h — which of the settings of an option counts. */

#ifndef TALLY_RUN_CONFIG_PRECEDENCE_H
#define TALLY_RUN_CONFIG_PRECEDENCE_H

#include "base/allocation.h"
#include "run/config/config.h"
#include "run/config/selection.h"
#include "run/plan/mode.h"

typedef struct setting {
    tally_origin origin;
    const char *where, *name, *value; /* name: "rate", "rule", "rule.beta2" */
    char flag[32];                    /* the option as it was spelled, without a key */
    const char *typed;                /* the value before any translation, or NULL */
} setting;

/* A value of run/plan: below every setting, and above presets and defaults. */
typedef struct derived_value {
    const char *name;  /* "rate", "rule", "rule.beta2" */
    const char *value; /* NULL: the implied default, even if the strategy has another */
    const char *reason;
} derived_value;

enum { DERIVED_VALUES_MAX = 64 };

/* What run->config points to. */
typedef struct settings {
    tally_config *resolved;    /* owned; NULL before the first resolve */
    tally_selection selection; /* the same, with members and their declarations */
    setting *at;               /* owned */
    size_t count, room;
    tally_origin origin; /* of the settings to come */
    const char *where;
    tally_arena texts;           /* owns the texts of all settings */
    bool shares;                 /* run/footprint.h allows it */
    bool inherits_micro_batches; /* from defaults: see micro_batches.h */
    /* is_provisional: keys may be meant for members that the plan has yet to choose. */
    bool is_provisional;
    bool is_recorded[TALLY_CHOICES_MOST]; /* of each option: by tally_config_record */
    /* For each option, a message if its implied default was dropped in a conflict, or NULL. */
    const char *dropped[TALLY_CHOICES_MOST];
    request_kind request;
    const char *flags;    /* of the run's commands, as JSON (run/resume); or NULL */
    const char *commands; /* the hashes of those commands; or NULL */
    plan_mode mode;
    plan_warnings warnings;
    derived_value derived[DERIVED_VALUES_MAX];
    size_t derived_count;
} settings;

/* A copy of text that lives as long as s; NULL, and s->texts has failed, without memory. */
const char *tally_settings_keep(settings *s, const char *text);

/* The option of a tally_config with exactly that name, or NULL. */
const tally_option *tally_settings_option(const char *name);

/* See tally_config_record. */
tally_status tally_settings_record(settings *s, const char *name, const char *value);

/* The family of that name which a tally_config has a field for, or NULL. */
const tally_family *tally_settings_family(const char *name);

/* The setting of that name which wins, or NULL. */
const setting *tally_settings_winner(const settings *s, const char *name);

bool tally_settings_has_auto_recipe(const settings *s);

/* "beta2" if x is a key of that option, such as rule.beta2; else NULL. */
const char *tally_setting_key(const setting *x, const char *option);

/* Whether a setting of this name may void a setting of the other name that has a lower origin. */
bool tally_setting_hides(const char *name, const char *other);

/* The last setting of the option or of one of its keys, or NULL. */
const setting *tally_settings_given(const settings *s, const char *name);

/* The value that a stored run has for the option, or NULL. */
const char *tally_settings_stored(const settings *s, const char *name);

/* What the settings give to a key of a resolved choice, alone or in a spec; .at is NULL if nothing. */
tally_substring tally_settings_key(const settings *s, const tally_choice *c,
                                   const char *key);

/* The last derived value of exactly that name, or NULL. */
const derived_value *tally_derived_find(const settings *s, const char *name);

/* The name of the strategy that decides the option, or NULL. */
const char *tally_settings_strategy(const settings *s, const char *name);

/* spec <- that of a family, before its keys, or `otherwise` when nothing sets it; *from:
 * the origin below which keys are void. */
tally_status tally_settings_spec(const settings *s, const tally_option *o,
                                 const char *otherwise, char spec[TALLY_SPEC_MOST],
                                 tally_origin *from);

/* The value that a setting or the strategy gives to an option, or NULL. */
const char *tally_settings_value(const settings *s, const tally_option *o);

/* ---- config.c ---- */

/* What a number of a resolved run would be if neither a setting nor the strategy gave it. */
double tally_settings_implied_number(const settings *s, const char *name);

/* ---- strategy.c ---- */

/* The options that a strategy may set, by their names in tally_config; ends with NULL. */
extern const char *const tally_strategy_options[];

/* The value that a strategy gives to an option, or NULL. */
const char *tally_strategy_value(const tally_about *strategy, const char *option);

/* ---- setting_check.c ---- */

/* field: the option's name in tally_config; typed: as the user wrote it. */
tally_status tally_setting_check(const char *field, const char *typed,
                                 const char *value);

/* Whether a spec names no member, such as "none" or the communicator "auto". */
bool tally_spec_is_word(const tally_family *family, const char *spec);

/* one <- the first member of *spec, which then begins with the next one, or is NULL. */
void tally_spec_take_member(const tally_family *family, const char **spec,
                            char one[TALLY_SPEC_MOST]);

#endif
