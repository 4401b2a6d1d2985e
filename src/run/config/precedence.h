/* precedence.h — which of the settings of an option counts. */

#ifndef TALLY_RUN_CONFIG_PRECEDENCE_H
#define TALLY_RUN_CONFIG_PRECEDENCE_H

#include "base/allocation.h"
#include "run/config/config.h"
#include "run/config/recipe_mode.h"
#include "run/config/selection.h"

typedef struct setting {
    tally_origin origin;
    const char *where, *name, *value; /* name: "rate", "rule", "rule.beta2" */
    char flag[32];                    /* the option as it was spelled, without a key */
} setting;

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
    recipe_mode recipe;
    const char *precision_reason; /* if the recipe has chosen the precision */
} settings;

/* A copy of text that lives as long as s; NULL, and s->texts has failed, without memory. */
const char *tally_settings_keep(settings *s, const char *text);

/* The option of a tally_config with exactly that name, or NULL. */
const tally_option *tally_settings_option(const char *name);

/* The family of that name which a tally_config has a field for, or NULL. */
const tally_family *tally_settings_family(const char *name);

/* The setting of that name which wins, or NULL. */
const setting *tally_settings_winner(const settings *s, const char *name);

/* "beta2" if x is a key of that option, such as rule.beta2; else NULL. */
const char *tally_setting_key(const setting *x, const char *option);

/* The last setting of the option or of one of its keys, or NULL. */
const setting *tally_settings_given(const settings *s, const char *name);

/* The name of the strategy that decides the option, or NULL. */
const char *tally_settings_strategy(const settings *s, const char *name);

/* spec <- that of a family, before its keys, or `otherwise` when nothing sets it; *from:
 * the origin below which keys are void. */
tally_status tally_settings_spec(const settings *s, const tally_option *o,
                                 const char *otherwise, char spec[TALLY_SPEC_MOST],
                                 tally_origin *from);

/* The value that a setting or the strategy gives to an option, or NULL. */
const char *tally_settings_value(const settings *s, const tally_option *o);

/* ---- strategy.c ---- */

/* The options that a strategy may set, by their names in tally_config; ends with NULL. */
extern const char *const tally_strategy_options[];

/* The value that a strategy gives to an option, or NULL. */
const char *tally_strategy_value(const tally_about *strategy, const char *option);

/* The same in a run with this mode of its recipe. */
const char *tally_strategy_value_in(const recipe_mode *mode,
                                    const tally_about *strategy, const char *option);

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
