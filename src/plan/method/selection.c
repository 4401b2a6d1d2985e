/* selection.c — the resolved options of a run as one list, and the meaning of the words
 * in their declarations. */

#include "plan/method/selection.h"

#include "base/aliases.h"
#include "base/option.h"
#include "base/text.h"
#include "plan/method/traits.h"
#include "plan/request/settings.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* Stands for a fact where a choice is expected. */
static const tally_choice fact = {.read = true};

/* ---- building ---- */

tally_status tally_selection_open(tally_selection *s, tally_facts facts)
{
    *s = (tally_selection){.at = calloc(TALLY_CHOICES_MOST, sizeof *s->at),
                           .facts = facts};
    if (!s->at) return TALLY_FAIL(MEMORY, "out of memory for the options of a run");
    for (const tally_option *o = tally_config_about.options; o->name; o++)
        s->at[s->count++] = (tally_choice){
            .option = o, .read = tally_option_use_of(o->name) == TALLY_ALWAYS_READ};
    return TALLY_OK;
}

void tally_selection_close(tally_selection *s)
{
    for (size_t i = 0; i < s->count; i++) {
        tally_choice *c = &s->at[i];

        if (c->member) tally_options_close(c->member, c->keys);
        if (c->member) tally_options_close(c->member, c->default_keys);
        free(c->value);
        free(c->declaration);
    }
    free(s->at);
    *s = (tally_selection){0};
}

static tally_choice *find_option(const tally_selection *s, tally_substring name)
{
    for (size_t i = 0; i < s->count; i++)
        if (name.length && *name.at == *s->at[i].option->name &&
            tally_substring_is(name, s->at[i].option->name))
            return &s->at[i];
    return NULL;
}

tally_choice *tally_selection_option(const tally_selection *s, const char *name)
{
    return find_option(s, (tally_substring){name, strlen(name)});
}

/* Marks the options that c reads, and those that they read. */
static void mark_read(tally_selection *s, const tally_choice *c)
{
    tally_clause clause;

    for (const char *text = c->declaration;
         tally_clause_next(&text, TALLY_READS, &clause);) {
        if (!tally_clause_applies(&clause, c->member, c->keys)) continue;
        for (tally_choice *x = s->at; x < s->at + s->count; x++) {
            const tally_substring name = {x->option->name, strlen(x->option->name)};

            if (x->read || !tally_clause_has(&clause, name)) continue;
            x->read = true;
            mark_read(s, x);
        }
    }
}

static tally_status open_member(tally_choice *c, const tally_family *family)
{
    TALLY_TRY(tally_family_open(family, c->value, &c->member, &c->keys));
    return tally_options_open(c->member->name, c->member, NULL, &c->default_keys);
}

tally_status tally_selection_set(tally_selection *s, tally_choice *c, const char *spec,
                                 bool changed)
{
    const tally_family *family = tally_settings_family(c->option->name);

    if (c->value) {
        if (s->count == TALLY_CHOICES_MOST)
            return TALLY_FAIL(OPTION, "--%s has too many members", c->option->name);
        s->at[s->count] =
            (tally_choice){.option = c->option, .read = c->read, .given = c->given};
        c = &s->at[s->count++];
    }
    c->changed = changed;
    c->value = strdup(spec);
    if (!c->value) return TALLY_FAIL(MEMORY, "out of memory for the options of a run");
    if (family && tally_spec_member(family, spec)) TALLY_TRY(open_member(c, family));
    TALLY_TRY(tally_traits_declare(c->option->name, changed, c->member, c->keys,
                                   &c->declaration));
    if (c->read) mark_read(s, c);
    return TALLY_OK;
}

/* ---- words ---- */

bool tally_choice_key_changed(const tally_choice *c, const char *key)
{
    char value[TALLY_OPTION_TEXT_MOST];
    char initial[TALLY_OPTION_TEXT_MOST];

    return strcmp(tally_options_get(c->member, c->keys, key, value),
                  tally_options_get(c->member, c->default_keys, key, initial)) != 0;
}

/* OPTION.KEY, OPTION.* or .KEY */
static const tally_choice *find_key(const tally_selection *s, const tally_choice *self,
                                    tally_substring word, const char *dot)
{
    const tally_substring name = {word.at, (size_t)(dot - word.at)};
    const tally_substring key = {dot + 1, word.length - name.length - 1};
    const tally_choice *c = name.length ? find_option(s, name) : self;

    if (!c || !c->member) return NULL;
    for (const tally_option *o = c->member->options; o && o->name; o++)
        if ((tally_substring_is(key, "*") || tally_substring_is(key, o->name)) &&
            tally_choice_key_changed(c, o->name))
            return c;
    return NULL;
}

static const tally_choice *find_provider(const tally_selection *s, tally_substring word)
{
    if (s->facts.several_ranks && tally_substring_is(word, "several_ranks"))
        return &fact;
    if (s->facts.own_objective && tally_substring_is(word, "own_objective"))
        return &fact;
    if (s->facts.no_data && tally_substring_is(word, "no_data"))
        return tally_selection_option(s, "trainer");
    for (const tally_choice *c = s->at; c < s->at + s->count; c++)
        if (c->read && tally_declaration_has(c->declaration, TALLY_PROVIDES, word,
                                             c->member, c->keys))
            return c;
    return NULL;
}

/* The option of a word such as "given:rate"; NULL if the word has another prefix. */
static const tally_choice *option_after(const tally_selection *s, const char *prefix,
                                        tally_substring word)
{
    const size_t n = strlen(prefix);

    if (word.length <= n || memcmp(word.at, prefix, n) != 0) return NULL;
    return find_option(s, (tally_substring){word.at + n, word.length - n});
}

const tally_choice *tally_selection_find(const tally_selection *s,
                                         const tally_choice *self, tally_substring word)
{
    const char *dot = memchr(word.at, '.', word.length);
    const tally_choice *c;

    if (dot) return find_key(s, self, word, dot);
    if ((c = option_after(s, "given:", word))) return c->given ? c : NULL;
    if ((c = option_after(s, "implied:", word)))
        return c->implied_by == self ? c : NULL;
    c = find_option(s, word);
    if (c) return c->changed ? c : NULL;
    return find_provider(s, word);
}

bool tally_selection_has(const tally_selection *s, const char *word)
{
    return tally_selection_find(s, NULL, (tally_substring){word, strlen(word)}) != NULL;
}

static void mark_provided(const tally_choice *c, bool has[CAPABILITY_COUNT])
{
    static const char *const names[] = {
#define CAPABILITY(name, meaning) #name,
#define FACT                      CAPABILITY
#include "base/capabilities.def"
#undef FACT
#undef CAPABILITY
    };
    const char *text = c->declaration;
    tally_clause clause;
    tally_substring word;

    while (tally_clause_next(&text, TALLY_PROVIDES, &clause)) {
        if (!tally_clause_applies(&clause, c->member, c->keys)) continue;
        while (tally_substring_next(&clause.words, &word))
            for (size_t i = 0; i < CAPABILITY_COUNT; i++)
                has[i] |= *word.at == *names[i] && tally_substring_is(word, names[i]);
    }
}

void tally_selection_capabilities(const tally_selection *s, bool has[CAPABILITY_COUNT])
{
    memset(has, 0, CAPABILITY_COUNT * sizeof *has);
    has[CAP_several_ranks] = s->facts.several_ranks;
    has[CAP_own_objective] = s->facts.own_objective;
    has[CAP_no_data] = s->facts.no_data;
    for (const tally_choice *c = s->at; c < s->at + s->count; c++)
        if (c->read) mark_provided(c, has);
}

static bool holds(const tally_selection *s, const tally_choice *self,
                  tally_substring condition)
{
    bool negated = *condition.at == '!';
    const tally_substring word = {condition.at + negated, condition.length - negated};

    if (memchr(word.at, '=', word.length))
        return tally_condition_holds(condition, self->member, self->keys);
    return (tally_selection_find(s, self, word) != NULL) != negated;
}

bool tally_selection_next(const tally_selection *s, const tally_choice *self,
                          const char **text, tally_verb verb, tally_clause *clause)
{
    while (tally_clause_next(text, verb, clause)) {
        tally_substring rest = clause->conditions;
        tally_substring condition;
        bool all = true;

        while (all && tally_substring_next(&rest, &condition))
            all = holds(s, self, condition);
        if (all) return true;
    }
    return false;
}

/* ---- in messages ---- */

const char *tally_option_flag(const char *name, char text[TALLY_FLAG_MOST])
{
    char label[TALLY_LABEL_MOST];

    snprintf(text, TALLY_FLAG_MOST, "--%.60s", tally_flag_label(name, label));
    return text;
}

const char *tally_choice_flag(const tally_choice *c, char text[TALLY_FLAG_MOST])
{
    if (!c->flag[0]) return tally_option_flag(c->option->name, text);
    snprintf(text, TALLY_FLAG_MOST, "--%.60s", c->flag);
    for (char *p = strchr(text, '_'); p; p = strchr(p, '_'))
        *p = '-';
    return text;
}

/* Keys that do not fit are left out. */
static void append_choice(const tally_choice *c, char *text, size_t most, size_t *used)
{
    const tally_family *family = tally_settings_family(c->option->name);
    char flag[TALLY_FLAG_MOST];
    char value[TALLY_OPTION_TEXT_MOST];
    char separator = ':';

    tally_text_append(text, most, used, "%s", tally_choice_flag(c, flag));
    if (c->option->kind == TALLY_FLAG && c->changed) return;
    tally_text_append(text, most, used, " %.64s",
                      c->member ? tally_member_label(family, c->member->name)
                                : c->value);
    if (!c->member || !c->given) return;
    for (const tally_option *o = c->member->options; o && o->name; o++)
        if (tally_choice_key_changed(c, o->name) &&
            tally_text_append(text, most, used, "%c%s=%s", separator, o->name,
                              tally_options_get(c->member, c->keys, o->name, value)))
            separator = ',';
}

const char *tally_choice_describe(const tally_choice *c,
                                  char text[TALLY_CHOICE_TEXT_MOST])
{
    const size_t most = TALLY_CHOICE_TEXT_MOST;
    size_t used = 0;

    if (!c->option) return "the program's own objective";
    append_choice(c, text, most / 2, &used);
    if (c->strategy) {
        tally_text_append(text, most, &used, " (set by --strategy %s)", c->strategy);
    } else if (c->implied_by) {
        tally_text_append(text, most, &used, " (implied by ");
        append_choice(c->implied_by, text, most - 1, &used);
        tally_text_append(text, most, &used, ")");
    } else if (!c->given) {
        tally_text_append(text, most, &used, " (the default)");
    }
    return text;
}
