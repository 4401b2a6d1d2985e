/* settings.c — collects settings in the order in which they come, and checks each one. */

#include "plan/request/settings.h"

#include "base/mirror.h"
#include "base/option.h"
#include "plan/request/names.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static tally_status add_copy(settings *s, setting x)
{
    x.where = tally_settings_keep(s, x.where);
    x.name = tally_settings_keep(s, x.name);
    x.value = tally_settings_keep(s, x.value);
    x.typed = tally_settings_keep(s, x.typed);
    return tally_settings_add(s, x);
}

tally_status tally_setting_locate(const char *where, tally_status status)
{
    if (status == TALLY_OK || !where) return status;
    return tally_fail(status, __FILE__, __LINE__, __func__, "%s: %s", where,
                      tally_error_sentence());
}

tally_status tally_settings_set_from(settings *s, tally_origin origin,
                                     const char *where, const char *name,
                                     const char *value)
{
    char field[TALLY_LABEL_MOST], canonical[TALLY_SPEC_MOST], mirrored[TALLY_PATH_MOST];
    setting x = {origin, where, tally_config_field(name, field),
                 .typed = origin > TALLY_FROM_MANIFEST ? value : NULL};

    x.value =
        tally_config_canonical(field, tally_mirror_path(value, mirrored), canonical);
    if (strcmp(field, "model") == 0)
        TALLY_TRY(tally_setting_locate(where,
                                       tally_config_detect_model(&x.value, canonical)));
    if (strcmp(field, "adapter") == 0)
        TALLY_TRY(tally_setting_locate(
            where, tally_config_detect_adapter(&x.value, canonical)));
    TALLY_TRY(tally_setting_locate(where, tally_setting_check(field, name, x.value)));
    if (x.typed && !strchr(name, '.') == !strchr(field, '.'))
        snprintf(x.flag, sizeof x.flag, "%.*s", (int)strcspn(name, "."), name);
    return add_copy(s, x);
}

tally_status tally_settings_set(settings *s, const char *name, const char *value)
{
    return tally_settings_set_from(s, TALLY_FROM_COMMAND, NULL, name, value);
}

tally_status tally_settings_copy(settings *to, const settings *from,
                                 bool (*wants)(const char *name))
{
    to->resume = from->resume;
    to->complete_specs = from->complete_specs;
    to->job = from->job;
    to->flags = tally_settings_keep(to, from->flags);
    to->commands = tally_settings_keep(to, from->commands);
    to->shares = from->shares;
    to->inherits_micro_batches = from->inherits_micro_batches;
    for (size_t i = 0; i < from->count; i++)
        if (!wants || wants(from->at[i].name)) TALLY_TRY(add_copy(to, from->at[i]));
    return tally_arena_check(&to->texts, "the options");
}

void tally_settings_close(settings *s)
{
    free(s->at);
    tally_arena_free(&s->texts);
    tally_options_close(&tally_config_about, s->resolved);
    tally_selection_close(&s->selection);
    *s = (settings){0};
}
