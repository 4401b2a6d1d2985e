/* used_options.c — the options of a manifest that had an effect on its run.
 *
 * A manifest stores every option, such as a learning rate for ADMM.  The declarations of the stored
 * components say which of them were read.  No file of the run is opened for that. */

#include "base/spec/pairs.h"
#include "run/config/config.h"
#include "tools/report/folder.h"

#include <stdio.h>
#include <string.h>

/* The options whose members decide which other options or keys are read. */
static const char components[] = "trainer task game consistency mix exchange rule";

static void remove_key(char *spec, tally_substring word)
{
    char key[TALLY_FLAG_MOST];

    snprintf(key, sizeof key, "%.*s", (int)word.length, word.at);
    const tally_substring value = tally_spec_value(NULL, spec, key);

    if (!value.at) return;
    char *pair = spec + (value.at - spec) - word.length - 1;
    const char *end = value.at + value.length;

    if (*end == ',')
        memmove(pair, end + 1, strlen(end));
    else if (!*end)
        pair[-1] = '\0';
}

static void remove_unused_keys(tally_choice *c)
{
    tally_clause clause;
    tally_substring word;

    for (const char *text = c->member->brings;
         tally_clause_next(&text, TALLY_USES, &clause);)
        while (!tally_clause_applies(&clause, c->member, c->keys) &&
               tally_substring_next(&clause.words, &word))
            remove_key(c->value, word);
}

static tally_status select_components(tally_selection *s, const json_t *options)
{
    TALLY_TRY(tally_selection_open(s, (tally_facts){0}));
    for (tally_choice *c = s->at; c < s->at + s->count; c++) {
        const char *name = c->option->name;
        const char *spec = json_string_value(json_object_get(options, name));

        if (!tally_config_field_is_of(name, components)) continue;
        TALLY_TRY(tally_selection_set(s, c, spec ? spec : c->option->initial, false));
        if (!c->member) return TALLY_FAIL(OPTION, "unknown %s %s", name, c->value);
    }
    return TALLY_OK;
}

json_t *report_used_options(json_t *options)
{
    __attribute__((cleanup(tally_selection_close))) tally_selection s = {0};
    json_t *used = json_copy(options);

    if (select_components(&s, options)) { /* a program has registered one of them */
        tally_error_clear();
        return used;
    }
    for (tally_choice *c = s.at; c < s.at + s.count; c++) {
        if (tally_option_is_ignored(&s, c)) {
            json_object_del(used, c->option->name);
        } else if (c->member && json_object_get(used, c->option->name)) {
            remove_unused_keys(c);
            json_object_set_new(used, c->option->name, json_string(c->value));
        }
    }
    return used;
}
