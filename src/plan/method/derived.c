/* derived.c — the values that the rules lay below the settings. */

#include "base/option.h"
#include "base/text.h"
#include "plan/request/settings.h"

#include <assert.h>
#include <stdio.h>
#include <string.h>

tally_status tally_derived_add(settings *s, derived_value value)
{
    const derived_value copy = {tally_settings_keep(s, value.name),
                                value.value ? tally_settings_keep(s, value.value)
                                            : NULL,
                                tally_settings_keep(s, value.reason)};

    TALLY_TRY(tally_arena_check(&s->texts, "option %s", value.name));
    assert(s->derived_count < DERIVED_VALUES_MAX);
    s->derived[s->derived_count++] = copy;
    return TALLY_OK;
}

tally_status tally_derived_apply(settings *s, derived_value value)
{
    const size_t length = strcspn(value.name, ".");
    char option[TALLY_FLAG_MOST], spec[TALLY_SPEC_MOST];

    TALLY_TRY(tally_derived_add(s, value));
    snprintf(option, sizeof option, "%.*s", (int)length, value.name);
    if (value.name[length]) {
        const tally_choice *c = tally_selection_option(&s->selection, option);

        TALLY_TRY(tally_options_set("recipe", c->member, c->keys,
                                    value.name + length + 1, value.value));
        TALLY_TRY(tally_spec_print(c->member, c->keys, spec, sizeof spec));
        value.value = spec;
    }
    return tally_options_set("recipe", &tally_config_about, s->resolved, option,
                             value.value);
}

const char *tally_derived_reason(const settings *s, const char *option,
                                 char text[DERIVED_REASON_MAX])
{
    const char *last = "";
    size_t used = 0;

    for (size_t i = 0; s && i < s->derived_count; i++) {
        const derived_value *d = &s->derived[i];

        if (!tally_config_field_is_of(d->name, option) || strcmp(d->reason, last) == 0)
            continue;
        tally_text_append(text, DERIVED_REASON_MAX, &used, "%s%s", used ? "; " : "",
                          d->reason);
        last = d->reason;
    }
    return used ? text : NULL;
}
