/* pairs.c — finds the pairs of a spec. */

#include "base/spec/pairs.h"

#include "base/option.h"

#include <stdio.h>
#include <string.h>

tally_substring tally_spec_value(const tally_about *about, const char *spec,
                                 const char *key)
{
    tally_substring value = {0};
    char name[TALLY_OPTION_TEXT_MOST];

    for (const char *end = spec + strcspn(spec, ":"); *end;) {
        const char *pair = end + 1, *bracket = tally_pair_bracket(pair);
        const size_t length = strcspn(pair, "=,");

        end = bracket ? bracket + 1 : pair + strcspn(pair, ",");
        snprintf(name, sizeof name, "%.*s", (int)length, pair);
        const tally_option *o = about ? tally_options_find(about, name) : NULL;

        if (pair[length] != '=' || strcmp(o ? o->name : name, key) != 0) continue;
        value.at = pair + length + (bracket ? 2 : 1);
        value.length = (size_t)((bracket ? bracket : end) - value.at);
    }
    return value;
}

bool tally_spec_has_key(const char *spec, const char *key)
{
    return tally_spec_value(NULL, spec, key).at != NULL;
}
