/* ignored_flags.c — refuses the flags of a resumed run that could have no effect.
 *
 * The initial weights and the schema of the data are decided once, when a run begins. */

#include "base/declaration.h"
#include "base/option.h"
#include "base/spec/pairs.h"
#include "base/text.h"
#include "data/json.h"
#include "plan/resume/changes.h"
#include "plan/resume/flags.h"

#include <string.h>
#include <strings.h>

static bool is_typed(const settings *s, const tally_choice *c, const char *stored,
                     const char *key)
{
    const char *value = tally_settings_key(s, c, key).at;

    return value && value != tally_spec_value(c->member, stored, key).at;
}

static bool is_count(const char *text, json_int_t count)
{
    uint64_t given;

    return tally_text_count(text, &given) && given == (uint64_t)count;
}

/* Whether the value says what the run has inferred, or was told in another way. */
static bool agrees(const char *key, const char *value, const json_t *schema)
{
    const json_t *label = json_object_get(schema, "label");
    const bool has_classes = !label || json_object_get(label, "words");

    if (strcmp(key, "regression") == 0)
        return strcmp(value, has_classes ? "true" : "false") != 0;
    if (strcmp(key, "features") == 0)
        return is_count(value, json_integer_value(json_object_get(schema, "features")));
    if (strcmp(key, "label") != 0 && (strcmp(key, "target") != 0 || has_classes))
        return false;
    return strcasecmp(value, tally_json_text_at(label, "name")) == 0 ||
           is_count(value, json_integer_value(json_object_get(schema, "at")) + 1);
}

static tally_status find_ignored(const settings *s, const char *option,
                                 const json_t *schema, change_list *ignored)
{
    const tally_choice *c = tally_selection_option(&s->selection, option);
    const tally_family *family = tally_settings_family(option);
    const char *stored = tally_settings_stored(s, option);
    char before[TALLY_OPTION_TEXT_MOST], now[TALLY_OPTION_TEXT_MOST];
    const tally_about *member;
    void *keys;

    if (!stored || !c->member || !c->keys ||
        tally_spec_member(family, stored) != c->member)
        return TALLY_OK;
    TALLY_TRY(tally_family_open(family, stored, &member, &keys));
    for (const tally_option *o = member->options; o && o->name; o++) {
        if (changes_class_of_key(c, o->name) != TALLY_DEFINES_START ||
            !is_typed(s, c, stored, o->name))
            continue;
        tally_options_get(member, keys, o->name, before);
        tally_options_get(member, c->keys, o->name, now);
        if (strcmp(before, now) != 0 && !agrees(o->name, now, schema))
            changes_add(ignored, option, o->name, before, now);
    }
    tally_options_close(member, keys);
    return TALLY_OK;
}

/* Without a stored schema, the source infers it again. */
tally_status ignored_flags_refuse(const settings *s, const char *folder,
                                  const json_t *description)
{
    const json_t *schema = json_object_get(description, "schema");
    change_list ignored = {0};

    TALLY_TRY(find_ignored(s, "model", schema, &ignored));
    if (schema) TALLY_TRY(find_ignored(s, "data", schema, &ignored));
    return ignored.text[0] ? changes_refuse(&ignored, folder, description) : TALLY_OK;
}
