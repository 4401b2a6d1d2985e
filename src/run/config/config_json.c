/* config_json.c — resolved options as text: lines of a run file, or JSON and back.
 *
 *     {"data": "digits", "rule": "momentum:beta=0.9,form=buffer", "batch": "32", ...}
 *
 * Values are text, as a user would type them, so that reading is tally_run_set and a
 * number loses no digit. */

#include "base/status.h"
#include "base/text.h"
#include "run/config/precedence.h"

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

static tally_status put(json_t *json, const tally_config *c, const tally_option *o)
{
    char value[TALLY_SPEC_MOST];

    TALLY_TRY(tally_option_print(o, c, value, sizeof value));
    if (value[0] && json_object_set_new(json, o->name, json_string(value)))
        return TALLY_FAIL(FORMAT, "option %s=%s cannot be written as JSON", o->name,
                          value);
    return TALLY_OK;
}

json_t *tally_config_json(const tally_config *c)
{
    json_auto_t *json = json_object();

    for (const tally_option *o = tally_config_about.options; o->name; o++)
        if (put(json, c, o)) return NULL;
    return json_incref(json);
}

tally_status tally_config_take(tally_run *run, const json_t *options,
                               bool (*wants)(const char *name))
{
    for (const tally_option *o = tally_config_about.options; o->name; o++) {
        const json_t *value = json_object_get(options, o->name);

        if (!value || (wants && !wants(o->name))) continue;
        if (!json_is_string(value))
            return TALLY_FAIL(FORMAT, "option %s is not a string", o->name);
        TALLY_TRY(tally_run_set(run, o->name, json_string_value(value)));
        ((settings *)run->config)->request.is_copy = true;
    }
    return TALLY_OK;
}

tally_status tally_config_read(tally_run *run, const char *path,
                               const json_t *description,
                               bool (*wants)(const char *name))
{
    const json_t *options = json_object_get(description, "options");
    tally_status status = tally_config_from(run, TALLY_FROM_MANIFEST, NULL);

    if (!status) status = tally_config_take(run, options, wants);
    if (!status) status = tally_config_from(run, TALLY_FROM_COMMAND, NULL);
    if (status == TALLY_OPTION) status = TALLY_FORMAT; /* nobody typed it */
    if (!status) return TALLY_OK;
    return tally_fail(status, __FILE__, __LINE__, __func__, "%s/manifest.json: %s",
                      path, tally_error_sentence());
}
