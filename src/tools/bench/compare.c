/* compare.c — what `tally bench train --compare` names: strategies with options. */

#include "tools/bench/compare.h"

#include "tally/codec.h"

#include "base/declaration.h"
#include "base/option.h"
#include "plan/request/names.h"
#include "tools/bench/bench.h"

#include <stdio.h>
#include <string.h>

bool bench_takes_run(const char *name)
{
    return strcmp(name, "out") != 0 && strcmp(name, "trace") != 0 &&
           strcmp(name, "strategy") != 0;
}

/* key=value, where a strategy would be a name, or a name and ':'. */
static bool goes_on(const char *piece)
{
    return piece[strcspn(piece, "=:,")] == '=';
}

tally_status bench_compare_next(const char **list, char entry[BENCH_ENTRY_MOST])
{
    size_t length = strcspn(*list, ",");

    while ((*list)[length] && goes_on(*list + length + 1))
        length += 1 + strcspn(*list + length + 1, ",");
    if (length >= BENCH_ENTRY_MOST)
        return TALLY_FAIL(
            OPTION, "compare: %.40s... has %zu characters, at most %d are allowed",
            *list, length, BENCH_ENTRY_MOST - 1);
    snprintf(entry, BENCH_ENTRY_MOST, "%.*s", (int)length, *list);
    *list += length + ((*list)[length] == ',');
    return TALLY_OK;
}

/* codec: the compressor that the entry names, whose own keys come first; or NULL. */
static tally_status set_pair(settings *request, const char *entry,
                             const tally_about *codec, char *pair)
{
    char *equals = strchr(pair, '='), field[TALLY_LABEL_MOST],
         key[BENCH_ENTRY_MOST + 8];

    if (!equals)
        return TALLY_FAIL(OPTION, "compare: %s: %s is not key=value", entry, pair);
    *equals = '\0';
    if (codec && tally_options_find(codec, pair)) {
        snprintf(key, sizeof key, "codec.%s", pair);
        pair = key;
    }
    if (strcmp(tally_config_field(pair, field), "comm") == 0)
        return TALLY_FAIL(
            OPTION, "compare: %s: all strategies share one communicator; use --comm %s",
            entry, equals + 1);
    if (!bench_takes_run(field))
        return TALLY_FAIL(OPTION, "compare: %s: tally bench does not use %s", entry,
                          pair);
    if (tally_settings_set(request, pair, equals + 1))
        return TALLY_FAIL(OPTION, "compare: %s: %s", entry, tally_error_sentence());
    return TALLY_OK;
}

tally_status bench_compare_set(settings *request, const char *entry)
{
    size_t length = strcspn(entry, ":,");
    const char *at = entry + length;
    char part[BENCH_ENTRY_MOST];

    snprintf(part, sizeof part, "%.*s", (int)length, entry);
    const tally_about *codec = tally_spec_member(&tally_strategy_family, part)
                                   ? NULL
                                   : tally_spec_member(&tally_codec_family, part);

    TALLY_TRY(tally_settings_set(request, codec ? "codec" : "strategy", part));
    while (*at) {
        at++;
        length = strcspn(at, ",");
        snprintf(part, sizeof part, "%.*s", (int)length, at);
        TALLY_TRY(set_pair(request, entry, codec, part));
        at += length;
    }
    return TALLY_OK;
}

tally_status bench_compare_check_baseline(const char *text)
{
    char entry[BENCH_ENTRY_MOST];
    const char *rest = text;

    TALLY_TRY(bench_compare_next(&rest, entry));
    return *rest ? TALLY_FAIL(OPTION, "--baseline %s: expected one strategy", text)
                 : TALLY_OK;
}
