/* members.c — which members of a family a spec names (none, one or several), and the keys that it
 * takes from another spec of the same member. */

#include "base/spec/pairs.h"
#include "base/text.h"
#include "data/augment/augment.h"
#include "model/tuning/adapter.h"
#include "plan/request/settings.h"
#include "train/research/task/adversarial/adversary.h"

#include <stdio.h>
#include <string.h>

bool tally_spec_may_join(const tally_family *family)
{
    return family == &tally_augment_family || family == &tally_probe_family;
}

bool tally_spec_is_word(const tally_family *family, const char *spec)
{
    return (family == &tally_comm_family && strcmp(spec, "auto") == 0) ||
           ((family == &tally_penalty_family || family == &tally_prox_family ||
             family == &tally_clip_family || family == &tally_attack_family ||
             tally_spec_may_join(family) || family == &tally_adversary_family ||
             family == &tally_adapter_family) &&
            strcmp(spec, "none") == 0);
}

void tally_spec_take_member(const tally_family *family, const char **spec,
                            char one[TALLY_SPEC_MOST])
{
    size_t length = strlen(*spec);
    const char *next = NULL;

    if (tally_spec_may_join(family)) next = tally_augment_next(*spec, &length);
    snprintf(one, TALLY_SPEC_MOST, "%.*s", (int)length, *spec);
    *spec = next;
}

/* NULL if the spec joins several members, or names none. */
static const tally_about *single_member(const tally_family *family, const char *spec)
{
    char one[TALLY_SPEC_MOST];

    tally_spec_take_member(family, &spec, one);
    return spec ? NULL : tally_spec_member(family, one);
}

static bool passes(const key_filter *f, const tally_option *key, tally_substring value)
{
    return (!f->only || tally_config_field_is_of(key->name, f->only)) &&
           !(f->except && tally_config_field_is_of(key->name, f->except)) &&
           !(f->omits_defaults && key->initial &&
             tally_substring_is(value, key->initial));
}

tally_status tally_settings_add_keys(settings *s, const setting *x, const char *other,
                                     key_filter filter)
{
    const tally_family *family = x && other ? tally_settings_family(x->name) : NULL;
    const tally_about *member = family ? single_member(family, other) : NULL;
    char spec[TALLY_SPEC_MOST], separator = ':';
    size_t used = 0;

    if (!member || member != single_member(family, x->value)) return TALLY_OK;
    const char *own = strchr(x->value, ':');
    bool fits = tally_text_append(spec, sizeof spec, &used, "%s", member->name);

    for (const tally_option *key = member->options; key && key->name; key++) {
        const tally_substring value = tally_spec_value(member, other, key->name);

        if (!value.at || tally_spec_value(member, x->value, key->name).at ||
            !passes(&filter, key, value))
            continue;
        const int bracket = value.at[-1] == '(';

        fits &= tally_text_append(spec, sizeof spec, &used, "%c%s=%.*s", separator,
                                  key->name, (int)value.length + 2 * bracket,
                                  value.at - bracket);
        separator = ',';
    }
    if (separator == ':') return TALLY_OK;
    if (own && own[1])
        fits &= tally_text_append(spec, sizeof spec, &used, ",%s", own + 1);
    if (!fits)
        return TALLY_FAIL(OPTION, "--%s is too long with its stored keys", x->name);
    return tally_settings_replace(s, x, x->name, spec);
}
