/* stored_keys.c — the stored keys that a flag keeps if it names the stored member again. */

#include "base/spec/pairs.h"
#include "base/text.h"
#include "data/json.h"
#include "plan/request/names.h"
#include "plan/resume/flags.h"

#include <stdio.h>
#include <string.h>

/* Hyperparameters change only if a flag names them.  Other keys end with the flag that gave them. */
static bool is_hyperparameter(const char *option, const char *key)
{
    static const char *const keys[][2] = {
        {"rule",     "beta beta1 beta2 epsilon decay l2 output_ratio adamw_ratio tensors"},
        {"schedule", "hold"                                                              },
        {"mix",      "every residual last"                                               },
        {"outer",    "beta"                                                              },
        {"codec",    "k"                                                                 },
        {"exchange", "back decay"                                                        },
    };

    for (size_t i = 0; i < sizeof keys / sizeof *keys; i++)
        if (strcmp(keys[i][0], option) == 0)
            return tally_config_field_is_of(key, keys[i][1]);
    return false;
}

static bool has_given(const json_t *flags, const char *option,
                      const tally_about *member, const tally_option *key)
{
    char name[2 * TALLY_LABEL_MOST];

    snprintf(name, sizeof name, "%s.%s", option, key->name);
    return json_object_get(flags, name) ||
           tally_spec_value(member, tally_json_text_at(flags, option), key->name).at;
}

/* The member of a spec; NULL if it joins several members, or names none. */
static const tally_about *single_member(const tally_family *family, const char *spec)
{
    char one[TALLY_SPEC_MOST];

    tally_spec_take_member(family, &spec, one);
    return spec ? NULL : tally_spec_member(family, one);
}

/* The keys of --data follow from its files, and the lines of a model are the contents of its file. */
tally_status stored_keys_keep(settings *s, setting *x, const json_t *flags)
{
    const tally_family *family = tally_settings_family(x->name);
    const char *stored = tally_settings_stored(s, x->name),
               *own = strchr(x->value, ':');
    const tally_about *member = family && stored ? single_member(family, stored) : NULL;
    char spec[TALLY_SPEC_MOST], separator = ':';
    size_t used = 0;

    if (!member || member != single_member(family, x->value) ||
        family == &tally_source_family)
        return TALLY_OK;
    bool fits = tally_text_append(spec, sizeof spec, &used, "%s", member->name);

    for (const tally_option *key = member->options; key && key->name; key++) {
        const tally_substring value = tally_spec_value(NULL, stored, key->name);

        if (!value.at || tally_spec_value(member, x->value, key->name).at ||
            strcmp(key->name, "lines") == 0 ||
            (has_given(flags, x->name, member, key) &&
             !is_hyperparameter(x->name, key->name)))
            continue;
        const int bracket = value.at[-1] == '(';

        fits &= tally_text_append(spec, sizeof spec, &used, "%c%s=%.*s", separator,
                                  key->name, (int)value.length + 2 * bracket,
                                  value.at - bracket);
        separator = ',';
    }
    if (own && own[1])
        fits &= tally_text_append(spec, sizeof spec, &used, "%c%s", separator, own + 1);
    if (!fits)
        return TALLY_FAIL(OPTION, "--%s is too long with its stored keys", x->name);
    const char *copy = tally_settings_keep(s, spec);

    if (copy) x->value = copy;
    return tally_arena_check(&s->texts, "option %s", x->name);
}
