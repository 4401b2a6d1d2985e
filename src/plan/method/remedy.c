/* remedy.c — changes to the options of a run that resolve all their conflicts. */

#include "base/option.h"
#include "base/text.h"
#include "plan/method/validation.h"
#include "plan/plan.h"
#include "plan/request/names.h"

#include <stdio.h>
#include <string.h>

/* Takes " --flag value" off *text. */
static bool next_added(tally_substring *text, char name[TALLY_LABEL_MOST],
                       char value[TALLY_CHOICE_TEXT_MOST])
{
    tally_substring flag, word;

    if (!tally_substring_next(text, &flag) || flag.length < 3 ||
        !tally_substring_next(text, &word))
        return false;
    snprintf(name, TALLY_LABEL_MOST, "%.*s", (int)flag.length - 2, flag.at + 2);
    snprintf(value, TALLY_CHOICE_TEXT_MOST, "%.*s", (int)word.length, word.at);
    return true;
}

static tally_substring added_by(const tally_remedy *r)
{
    return (tally_substring){r->added, strlen(r->added)};
}

/* name: as in a setting, such as "rule" or "trainer.servers". */
static bool adds(const tally_remedy *r, const char *name)
{
    char flag[TALLY_LABEL_MOST], field[TALLY_LABEL_MOST], value[TALLY_CHOICE_TEXT_MOST];

    for (tally_substring text = added_by(r); next_added(&text, flag, value);)
        if (strcmp(tally_config_field(flag, field), name) == 0) return true;
    return false;
}

static bool removes(const tally_remedy *r, const setting *x)
{
    for (size_t i = 0; x->origin > TALLY_FROM_MANIFEST && i < r->removed_count; i++)
        if (strcmp(r->removed[i]->name, x->name) == 0) return true;
    return false;
}

bool tally_remedy_changes_method(const tally_remedy *r)
{
    char flag[TALLY_LABEL_MOST], field[TALLY_LABEL_MOST], value[TALLY_CHOICE_TEXT_MOST];

    for (tally_substring text = added_by(r); next_added(&text, flag, value);)
        if (strchr(flag, '.') || tally_settings_family(tally_config_field(flag, field)))
            return true;
    return false;
}

tally_status tally_remedy_apply(const tally_remedy *r, const settings *request,
                                settings *changed)
{
    char flag[TALLY_LABEL_MOST], value[TALLY_CHOICE_TEXT_MOST];

    *changed = (settings){.resume = request->resume, .job = request->job};

    for (const setting *x = request->at; x < request->at + request->count; x++)
        if (!removes(r, x)) TALLY_TRY(tally_settings_add(changed, *x));
    for (tally_substring text = added_by(r); next_added(&text, flag, value);)
        TALLY_TRY(tally_settings_set(changed, flag, value));
    return plan_resolve(changed);
}

/* ---- one step ---- */

/* false: the remedy sets that option already. */
static bool add(tally_remedy *r, const char *name, const char *value)
{
    char flag[TALLY_FLAG_MOST];
    size_t used = strlen(r->added);

    return value && value[0] && !strchr(value, ' ') && !adds(r, name) &&
           tally_text_append(r->added, sizeof r->added, &used, " %s %s",
                             tally_option_flag(name, flag), value);
}

/* The word of the conflict is OPTION.KEY or .KEY. */
static bool reset_key(tally_remedy *r, const tally_conflict *conflict)
{
    const tally_substring word = conflict->word;
    const char *dot = memchr(word.at, '.', word.length);
    const tally_choice *c = conflict->other;
    char name[TALLY_LABEL_MOST], value[TALLY_OPTION_TEXT_MOST];

    if (!dot || !c || !c->member) return false;
    snprintf(name, sizeof name, "%s%.*s", c->option->name,
             (int)(word.at + word.length - dot), dot);
    return add(
        r, name,
        tally_options_get(c->member, c->default_keys, strchr(name, '.') + 1, value));
}

bool tally_remedy_add_declared(tally_remedy *r, const tally_conflict *conflict)
{
    static const char use[] = "; use --";
    const tally_substring reason = conflict->reason;
    const char *advice = reason.length ? memchr(reason.at, ';', reason.length) : NULL;
    char flag[TALLY_LABEL_MOST], field[TALLY_LABEL_MOST], value[TALLY_CHOICE_TEXT_MOST];
    bool any = false;

    if (!advice || strncmp(advice, use, strlen(use)) != 0)
        return reset_key(r, conflict);
    advice += strlen("; use");
    tally_substring text = {advice, (size_t)(reason.at + reason.length - advice)};

    while (next_added(&text, flag, value))
        any |= add(r, tally_config_field(flag, field), value);
    return any;
}

static bool remove_setting(tally_remedy *r, const setting *x)
{
    if (!x || x->origin == TALLY_FROM_MANIFEST || removes(r, x) || adds(r, x->name) ||
        r->removed_count == TALLY_REMEDY_STEPS_MAX)
        return false;
    r->removed[r->removed_count++] = x;
    return true;
}

/* Such as --optimizer.beta2; `all` false: only the first that is left. */
static bool remove_keys(tally_remedy *r, const settings *s, const char *option,
                        bool all)
{
    bool any = false;

    for (const setting *x = s->at; x < s->at + s->count && (all || !any); x++)
        if (tally_setting_key(x, option)) any |= remove_setting(r, x);
    return any;
}

bool tally_remedy_remove(tally_remedy *r, const settings *s,
                         const tally_conflict *conflict, const tally_choice *c)
{
    if (!c || !c->option) return false;
    const char *name = c->option->name;
    const setting *own = tally_settings_winner(s, name);

    /* Another data set or model is no remedy. */
    if (tally_config_field_is_of(name, "data model") &&
        !tally_substring_is(conflict->word, "no_data"))
        return false;
    if (adds(r, name)) return false;
    if (c->strategy) return remove_setting(r, tally_settings_winner(s, "strategy"));
    if (c->implied_by) return tally_remedy_remove(r, s, conflict, c->implied_by);
    if (!c->changed) return false;
    if (remove_setting(r, own) || remove_keys(r, s, name, false)) return true;
    return own && add(r, name, c->option->initial);
}

/* ---- all steps ---- */

/* The keys that were given for a member do not suit the one that replaces it. */
static bool remove_orphaned_keys(tally_remedy *r, const settings *s)
{
    for (const tally_option *o = tally_config_about.options; o->name; o++) {
        const setting *own = tally_settings_winner(s, o->name);
        const setting *strategy = tally_settings_winner(s, "strategy");
        const bool is_replaced =
            adds(r, o->name) || (own && removes(r, own)) ||
            (tally_settings_strategy(s, o->name) && removes(r, strategy));

        if (is_replaced && remove_keys(r, s, o->name, true)) return true;
    }
    return false;
}

static bool extend(tally_remedy *r, const settings *s, const tally_conflict *next)
{
    return tally_remedy_add_declared(r, next) ||
           tally_remedy_remove(r, s, next, next->subject) ||
           tally_remedy_remove(r, s, next, next->other);
}

bool tally_remedy_complete(tally_remedy *r, const settings *request, tally_facts facts)
{
    bool resolved = false, extended = true;

    for (size_t step = 0; step < TALLY_REMEDY_STEPS_MAX && extended; step++) {
        settings changed;
        tally_conflict next;

        if (tally_remedy_apply(r, request, &changed)) {
            extended = remove_orphaned_keys(r, request);
        } else {
            tally_selection s = changed.selection;

            s.facts.several_ranks = facts.several_ranks;
            s.facts.no_data = facts.no_data && !adds(r, "trainer");
            resolved = !tally_conflict_find(&s, &next);
            extended = !resolved && extend(r, request, &next);
            r->further += extended;
        }
        tally_settings_close(&changed);
    }
    return resolved;
}
