/* describe.c — the method that a program's options select, for bindings that must not repeat the planner's rules. */

#include "api/dist_optimizer/dist_optimizer.h"
#include "base/spec/pairs.h"
#include "plan/request/settings.h"

static int add_keys(json_t *options, json_t *given, const settings *request,
                    const tally_choice *c)
{
    const char *spec = json_string_value(json_object_get(options, c->option->name));
    int failed = 0;

    for (const tally_option *key = c->member->options; spec && key && key->name;
         key++) {
        const tally_substring value = tally_spec_value(c->member, spec, key->name);
        json_auto_t *name = json_sprintf("%s.%s", c->option->name, key->name);

        if (!value.at) continue;
        failed |= json_object_set_new(options, json_string_value(name),
                                      json_stringn(value.at, value.length));
        if (request && tally_settings_key(request, c, key->name).at)
            failed |= json_array_append(given, name);
    }
    return failed;
}

static int add_capabilities(json_t *list, const tally_selection *s,
                            const tally_choice *c)
{
    const char *text = c->declaration;
    tally_clause clause;
    tally_substring word;
    int failed = 0;

    while (tally_selection_next(s, c, &text, TALLY_PROVIDES, &clause))
        while (tally_substring_next(&clause.words, &word))
            failed |= json_array_append_new(list, json_stringn(word.at, word.length));
    return failed;
}

tally_status tally_dist_optimizer_describe(tally_dist_optimizer *o, uint64_t steps,
                                           char **json)
{
    const char *trainer;

    *json = NULL;
    TALLY_TRY(tally_dist_optimizer_derive(o, steps, "trainer", &trainer));
    const tally_selection *s = &((const settings *)o->run.config)->selection;
    json_t *options = tally_config_json(o->run.options), *given = json_array(),
           *capabilities = json_array();
    json_auto_t *method = json_pack("{so so so}", "options", options, "given", given,
                                    "capabilities", capabilities);
    int failed = !method;

    for (const tally_choice *c = s->at; !failed && c < s->at + s->count; c++)
        if (c->read && c->member)
            failed = add_keys(options, given, &o->request, c) ||
                     add_capabilities(capabilities, s, c);
    if (!failed) *json = json_dumps(method, JSON_COMPACT);
    return *json ? TALLY_OK : TALLY_FAIL(MEMORY, "no memory to describe the method");
}
