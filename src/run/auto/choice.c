/* choice.c — the choice of --strategy auto as JSON, for the manifest and for --json. */

#include "run/auto/choice.h"

#include <stdio.h>

json_t *auto_choice_json(const auto_choice *choice)
{
    if (!choice->flags[0]) return json_null();
    return json_pack("{s:s, s:s, s:f}", "flags", choice->flags, "reason",
                     choice->reason, "seconds", choice->seconds);
}

void auto_choice_read(auto_choice *choice, const json_t *json)
{
    const char *flags = json_string_value(json_object_get(json, "flags"));
    const char *reason = json_string_value(json_object_get(json, "reason"));

    *choice = (auto_choice){0};
    if (!flags || !reason) return;
    snprintf(choice->flags, sizeof choice->flags, "%s", flags);
    snprintf(choice->reason, sizeof choice->reason, "%s", reason);
    choice->seconds = json_number_value(json_object_get(json, "seconds"));
}
