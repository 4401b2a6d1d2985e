/* read_options.c — --read and --data.KEY: options of the source that reads the input. */

#include "base/option.h"
#include "tools/predict/input.h"

#include <stdio.h>
#include <string.h>

tally_status predict_read_options(const predict_request *a, const tally_about *about,
                                  void *options)
{
    char pairs[1024], *rest = pairs;

    snprintf(pairs, sizeof pairs, "%s", a->read ? a->read : "");
    while (rest && *rest) {
        char *pair = strsep(&rest, ","), *value = strchr(pair, '=');

        if (!value) return TALLY_FAIL(OPTION, "--read: \"%s\" is not key=value", pair);
        *value = '\0';
        TALLY_TRY(tally_options_set("--read", about, options, pair, value + 1));
    }
    for (const predict_option *o = a->options; o < a->options + a->option_count; o++)
        TALLY_TRY(tally_options_set("--data", about, options, o->key, o->value));
    return TALLY_OK;
}
