/* preset.c — what a strategy sets in a new run. */

#include "plan/store/preset.h"

#include "base/text.h"
#include "plan/method/auto_options.h"
#include "plan/plan.h"

#include <stdio.h>
#include <string.h>

/* The preset or the member that replaces it, with the keys that need no facts. */
static void write_value(const settings *s, const char *preset, preset_value *v)
{
    const derived_value *whole = tally_derived_find(s, v->option);
    size_t used = 0;

    tally_text_append(v->text, sizeof v->text, &used, "%s",
                      whole && whole->value ? whole->value : preset);
    for (const derived_value *d = s->derived; d < s->derived + s->derived_count; d++) {
        const char *key = tally_setting_key(&(setting){.name = d->name}, v->option);

        if (key)
            tally_text_append(v->text, sizeof v->text, &used, "%c%s=%s",
                              strchr(v->text, ':') ? ',' : ':', key, d->value);
    }
}

/* Returns false if the strategy does not set the option. */
static bool describe(const tally_about *strategy, const settings *request,
                     preset_value *v)
{
    const char *preset = tally_strategy_value(strategy, v->option);

    if (auto_is_requested(request) && auto_sets(v->option))
        return snprintf(v->text, sizeof v->text, "chosen at the start") > 0;
    if (strcmp(v->option, "consistency") == 0 && tally_derived_find(request, v->option))
        preset = tally_settings_option(v->option)->initial;
    if (!preset) return false;
    write_value(request, tally_settings_family(v->option) ? preset : "derived", v);
    if (tally_strategy_value(strategy, "mix") && strchr(preset, ':'))
        snprintf(v->note, sizeof v->note, "the recipe adapts it to a short run");
    else if (strcmp(v->text, preset) != 0)
        snprintf(v->note, sizeof v->note, "with --recipe manual: %s", preset);
    return true;
}

size_t plan_describe_preset(const tally_about *strategy,
                            preset_value values[PRESET_VALUES_MAX])
{
    static const char *const names[PRESET_VALUES_MAX] = {
        "trainer", "consistency", "mix", "outer", "exchange", "codec", "rule", "rate"};

    SCOPED_SETTINGS request = {0};
    size_t count = 0;

    if (tally_settings_set(&request, "strategy", strategy->name) ||
        plan_prepare(&request, NULL))
        tally_error_clear(); /* the preset is then shown as it is */
    for (size_t i = 0; i < PRESET_VALUES_MAX; i++) {
        values[count] = (preset_value){.option = names[i]};
        count += describe(strategy, &request, &values[count]);
    }

    return count;
}

const char *plan_note_on_defaults(const tally_about *member)
{
    if (tally_provides(member, NULL, "parallel_admm"))
        return "The defaults are those of --recipe manual; tally train --dry-run shows the derived ones.";
    if (tally_provides(member, NULL, "derived_rate"))
        return "The defaults are those of --recipe manual; tally train derives the learning rate and adapts the keys.";
    return NULL;
}
