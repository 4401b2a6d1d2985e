/* choice.c — the choice of --strategy auto as JSON, for the manifest and for --json. */

#include "plan/cost/choice.h"

#include <limits.h>
#include <stdio.h>
#include <string.h>

void auto_choice_set(auto_choice *choice, plan_candidate options, bool is_async)
{
    choice->options = options;
    choice->is_async = is_async;
    choice->sets_batch = options.batch || options.accumulate;
    candidate_print(&options, choice->flags);
}

static int read_count(const json_t *json, const char *key)
{
    const json_int_t count = json_integer_value(json_object_get(json, key));

    return count > 0 && count <= INT_MAX ? (int)count : 0;
}

static json_t *seconds_json(double seconds)
{
    return seconds > 0 ? json_real(seconds) : NULL;
}

json_t *auto_choice_json(const auto_choice *choice)
{
    if (!choice->flags[0]) return json_null();
    return json_pack("{s:s, s:s, s:f, s:i, s:i, s:i, s:b, s:o?, s:o?}", "flags",
                     choice->flags, "reason", choice->reason, "seconds",
                     choice->seconds, "ranks", choice->ranks, "hosts", choice->hosts,
                     "idle_ranks", choice->idle_ranks, "keeps_fastest",
                     choice->keeps_fastest, "expected_seconds",
                     seconds_json(choice->expected_seconds), "one_host_seconds",
                     seconds_json(choice->one_host_seconds));
}

void auto_choice_read(auto_choice *choice, const json_t *json)
{
    const char *flags = json_string_value(json_object_get(json, "flags"));
    const char *reason = json_string_value(json_object_get(json, "reason"));

    *choice = (auto_choice){0};
    if (!flags || !reason) return;
    snprintf(choice->flags, sizeof choice->flags, "%s", flags);
    snprintf(choice->reason, sizeof choice->reason, "%s", reason);
    choice->is_async = strstr(flags, "--strategy async");
    choice->sets_batch = strstr(flags, "--batch-size") || strstr(flags, "--accumulate");
    choice->seconds = json_number_value(json_object_get(json, "seconds"));
    choice->ranks = read_count(json, "ranks");
    choice->hosts = read_count(json, "hosts");
    choice->idle_ranks = choice->ranks ? read_count(json, "idle_ranks") : 0;
    choice->keeps_fastest = json_is_true(json_object_get(json, "keeps_fastest"));
    choice->expected_seconds =
        json_number_value(json_object_get(json, "expected_seconds"));
    choice->one_host_seconds =
        json_number_value(json_object_get(json, "one_host_seconds"));
}
