/* stored_keys.c — the stored keys that a flag keeps if it names the stored member again. */

#include "base/spec/pairs.h"
#include "base/text.h"
#include "data/json.h"
#include "plan/request/names.h"
#include "plan/resume/method.h"

#include <stdio.h>
#include <string.h>

/* Hyperparameters change only if a flag names them.  Other keys end with the flag that gave them. */
static bool is_hyperparameter(const char *option, const char *key)
{
    static const char *const keys[][2] = {
        {"rule",
         "beta beta1 beta2 nu epsilon decay l2 output_ratio adamw_ratio tensors"},
        {"schedule", "hold"                                                     },
        {"mix",      "every residual last"                                      },
        {"outer",    "beta"                                                     },
        {"codec",    "k"                                                        },
        {"exchange", "back decay"                                               },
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

/* The keys of --data, except its encodings, follow from its files, and the lines of a model are the contents of its file. */
tally_status stored_keys_keep(settings *s, const setting *x, const json_t *flags)
{
    const tally_family *family = tally_settings_family(x->name);
    const tally_about *member = family ? tally_spec_member(family, x->value) : NULL;
    char ended[TALLY_SPEC_MOST] = "lines";
    size_t used = strlen(ended);

    if (!member) return TALLY_OK;
    if (family == &tally_source_family)
        return tally_settings_add_keys(
            s, x, tally_settings_stored(s, x->name),
            (key_filter){
                .only = "encoding test_encoding validation_encoding edges_encoding"});
    for (const tally_option *key = member->options; key && key->name; key++)
        if (has_given(flags, x->name, member, key) &&
            !is_hyperparameter(x->name, key->name))
            tally_text_append(ended, sizeof ended, &used, " %s", key->name);
    return tally_settings_add_keys(s, x, tally_settings_stored(s, x->name),
                                   (key_filter){.except = ended});
}
