/* options_json.c — resolved options as text: lines of a run file, or JSON and back.
 *
 *     {"data": "digits", "rule": "momentum:beta=0.9,form=buffer", "batch": "32", ...}
 *
 * Values are text, as a user would type them, so that reading is tally_settings_set and a
 * number loses no digit. */

#include "base/status.h"
#include "base/text.h"
#include "data/json.h"
#include "plan/request/settings.h"

tally_status tally_config_print(const tally_config *c, char *text, size_t most)
{
    size_t used = 0;

    text[0] = '\0';
    for (const tally_option *o = tally_config_about.options; o->name; o++) {
        char value[TALLY_SPEC_MOST];

        TALLY_TRY(tally_option_print(o, c, value, sizeof value));
        if (value[0] &&
            !tally_text_append(text, most, &used, "%s = %s\n", o->name, value))
            return TALLY_FAIL_BECAUSE(MEMORY, NAMED_LIMIT,
                                      "the options do not fit in %zu bytes", most);
    }
    return TALLY_OK;
}

json_t *tally_config_json(const tally_config *c)
{
    json_auto_t *json = json_object();
    char value[TALLY_SPEC_MOST];

    for (const tally_option *o = tally_config_about.options; o->name; o++) {
        if (tally_option_print(o, c, value, sizeof value)) return NULL;
        if (!value[0] || !json_object_set_new(json, o->name, json_string(value)))
            continue;
        (void)TALLY_FAIL(FORMAT, "option %s=%s cannot be written as JSON", o->name,
                         value);
        return NULL;
    }
    return json_incref(json);
}

tally_status tally_settings_take(settings *s, tally_origin origin,
                                 const json_t *options, bool (*wants)(const char *name))
{
    for (const tally_option *o = tally_config_about.options; o->name; o++) {
        const json_t *value = json_object_get(options, o->name);

        if (!value || (wants && !wants(o->name))) continue;
        if (!json_is_string(value))
            return TALLY_FAIL(FORMAT, "option %s is not a string", o->name);
        TALLY_TRY(tally_settings_set_from(s, origin, NULL, o->name,
                                          json_string_value(value)));
    }
    return TALLY_OK;
}

tally_status tally_settings_read(settings *s, const char *path,
                                 const json_t *description,
                                 bool (*wants)(const char *name))
{
    const json_t *options = json_object_get(description, "options");
    tally_status status = tally_settings_take(s, TALLY_FROM_MANIFEST, options, wants);

    if (status == TALLY_OPTION) status = TALLY_FORMAT; /* nobody typed it */
    if (!status) return TALLY_OK;
    return tally_fail(status, __FILE__, __LINE__, __func__, "%s/manifest.json: %s",
                      path, tally_error_sentence());
}

uint64_t tally_description_count(const json_t *description, const char *option)
{
    const char *text =
        tally_json_text_at(json_object_get(description, "options"), option);
    uint64_t count;

    return tally_text_count(text, &count) ? count : 0;
}
