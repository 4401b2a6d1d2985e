/* stored_keys.c — the stored keys that a flag keeps if it names the stored member again. */

#include "base/spec/pairs.h"
#include "base/text.h"
#include "data/io/decoder.h"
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

#define ENCODING_KEYS "encoding test_encoding validation_encoding edges_encoding"

static bool is_windows_1252(tally_substring name)
{
    return name.at && (strncasecmp(name.at, "windows-1252", 12) == 0 ||
                       strncasecmp(name.at, "cp1252", 6) == 0);
}

/* The hash and the blocks of an undeclared input are those of its bytes, which it reads as windows-1252 already. */
tally_status stored_keys_keep_undeclared(settings *s)
{
    const char *stored = tally_settings_stored(s, "data");
    tally_substring keys = {ENCODING_KEYS, sizeof ENCODING_KEYS - 1}, word;
    char name[TALLY_LABEL_MOST];

    while (stored && tally_substring_next(&keys, &word)) {
        snprintf(name, sizeof name, "data.%.*s", (int)word.length, word.at);
        const char *key = strchr(name, '.') + 1;
        const setting *own = tally_settings_winner(s, name);
        const tally_substring given =
            own ? (tally_substring){own->value, strlen(own->value)}
                : tally_spec_value(NULL, tally_settings_winner(s, "data")->value, key);

        if (is_windows_1252(given) &&
            tally_substring_is(tally_spec_value(NULL, stored, key), TALLY_UNDECLARED))
            TALLY_TRY(tally_settings_set_from(s, TALLY_FROM_COMMAND, NULL, name,
                                              TALLY_UNDECLARED));
    }
    return TALLY_OK;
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
        return tally_settings_add_keys(s, x, tally_settings_stored(s, x->name),
                                       (key_filter){.only = ENCODING_KEYS});
    for (const tally_option *key = member->options; key && key->name; key++)
        if (has_given(flags, x->name, member, key) &&
            !is_hyperparameter(x->name, key->name))
            tally_text_append(ended, sizeof ended, &used, " %s", key->name);
    return tally_settings_add_keys(s, x, tally_settings_stored(s, x->name),
                                   (key_filter){.except = ended});
}
