/* compare.c — what `tally bench train --compare` names: strategies with options. */

#include "tools/bench/compare.h"

#include "tally/aggregate.h"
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

const char *bench_compare_name(const char *entry, char name[BENCH_ENTRY_MOST])
{
    const char *given = strstr(entry, ",name=");

    if (!given) given = strstr(entry, ":name=");
    if (!given) return entry;
    given += strlen(",name=");
    snprintf(name, BENCH_ENTRY_MOST, "%.*s", (int)strcspn(given, ","), given);
    return *name ? name : entry;
}

/* member: what the entry names, whose own keys come first; option: the one that holds it. */
static tally_status set_pair(settings *request, const char *entry, const char *option,
                             const tally_about *member, char *pair)
{
    char *equals = strchr(pair, '='), field[TALLY_LABEL_MOST],
         key[BENCH_ENTRY_MOST + 16];

    if (!equals)
        return TALLY_FAIL(OPTION, "compare: %s: %s is not key=value", entry, pair);
    *equals = '\0';
    if (strcmp(pair, "name") == 0) return TALLY_OK;
    if (member && tally_options_find(member, pair)) {
        snprintf(key, sizeof key, "%s.%s", option, pair);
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

/* A plug-in's coordinatewise rule is a voting rule.  The built-in ones are meant for gradients. */
static bool counts_votes(const tally_about *rule)
{
    return !tally_family_has_built_in(&tally_aggregate_family, rule->name) &&
           !((const tally_aggregate_ops *)(const void *)rule)->sums;
}

tally_status bench_compare_set(settings *request, const char *entry)
{
    size_t length = strcspn(entry, ":,");
    const char *at = entry + length;
    char part[BENCH_ENTRY_MOST];

    snprintf(part, sizeof part, "%.*s", (int)length, entry);
    const bool is_strategy = tally_spec_member(&tally_strategy_family, part);
    const tally_about *codec = is_strategy
                                   ? NULL
                                   : tally_spec_member(&tally_codec_family, part),
                      *rule = is_strategy || codec
                                  ? NULL
                                  : tally_spec_member(&tally_aggregate_family, part);
    const char *option = codec ? "codec" : rule ? "aggregate" : "strategy";

    if (rule && counts_votes(rule))
        TALLY_TRY(tally_settings_set(request, "strategy", "vote"));
    TALLY_TRY(tally_settings_set(request, option, part));
    while (*at) {
        at++;
        length = strcspn(at, ",");
        snprintf(part, sizeof part, "%.*s", (int)length, at);
        TALLY_TRY(set_pair(request, entry, option, codec ? codec : rule, part));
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
