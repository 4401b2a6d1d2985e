/* declaration.c — reads what a member declares in tally_about.brings.
 *
 * A declaration is text because tally_about begins every member's table, whose layout
 * compiled programs depend on.  It is read while a run is set up, never during a step. */

#include "base/declaration.h"

#include "base/aliases.h"
#include "base/option.h"

#include <stdio.h>
#include <string.h>

static const char *const verbs[] = {
    [TALLY_IMPLIES] = "implies", [TALLY_PROVIDES] = "provides",
    [TALLY_NEEDS] = "needs",     [TALLY_REJECTS] = "rejects",
    [TALLY_READS] = "reads",     [TALLY_IGNORES] = "ignores",
    [TALLY_USES] = "uses",       [TALLY_DEFINES] = "defines",
};

static bool are_equal(tally_substring a, tally_substring b)
{
    return a.length == b.length && memcmp(a.at, b.at, a.length) == 0;
}

bool tally_substring_is(tally_substring s, const char *text)
{
    return (!s.length || *s.at == *text) &&
           are_equal(s, (tally_substring){text, strlen(text)});
}

static bool split(tally_substring *rest, char separator, tally_substring *part)
{
    while (rest->length && *rest->at == separator)
        *rest = (tally_substring){rest->at + 1, rest->length - 1};
    if (!rest->length) return false;
    const char *end = memchr(rest->at, separator, rest->length);

    *part = (tally_substring){rest->at, end ? (size_t)(end - rest->at) : rest->length};
    *rest = (tally_substring){rest->at + part->length, rest->length - part->length};
    return true;
}

bool tally_substring_next(tally_substring *words, tally_substring *word)
{
    return split(words, ' ', word);
}

/* A line without a verb is a list of implied defaults. */
static tally_clause parse(tally_substring line)
{
    tally_clause clause = {.verb = TALLY_IMPLIES, .words = line};
    tally_substring word;

    for (size_t i = 0; i + 1 < line.length && !clause.reason.at; i++)
        if (line.at[i] == ':' && line.at[i + 1] == ' ') {
            clause.reason = (tally_substring){line.at + i + 2, line.length - i - 2};
            clause.words.length = i;
        }
    for (tally_substring rest = clause.words; tally_substring_next(&rest, &word);)
        for (tally_verb v = TALLY_IMPLIES; v <= TALLY_DEFINES; v++) {
            if (!tally_substring_is(word, verbs[v])) continue;
            if (strncmp(line.at, "if ", 3) == 0)
                clause.conditions =
                    (tally_substring){line.at + 3, (size_t)(word.at - line.at) - 3};
            clause.verb = v;
            clause.words = rest;
            return clause;
        }
    return clause;
}

bool tally_clause_next(const char **text, tally_verb verb, tally_clause *clause)
{
    while (*text && **text) {
        tally_substring line = {*text, strcspn(*text, "\n")};

        *text += line.length + (line.at[line.length] == '\n');
        *clause = parse(line);
        if (line.length && clause->verb == verb) return true;
    }
    return false;
}

bool tally_clause_has(const tally_clause *clause, tally_substring word)
{
    tally_substring each;

    for (tally_substring rest = clause->words; tally_substring_next(&rest, &each);)
        if (are_equal(each, word)) return true;
    return false;
}

tally_substring tally_clause_value(const tally_clause *clause, const char *name)
{
    size_t n = strlen(name);
    tally_substring word;

    for (tally_substring rest = clause->words; tally_substring_next(&rest, &word);)
        if (word.length > n && word.at[n] == '=' && memcmp(word.at, name, n) == 0)
            return (tally_substring){word.at + n + 1, word.length - n - 1};
    return (tally_substring){0};
}

bool tally_condition_holds(tally_substring condition, const tally_about *about,
                           const void *options)
{
    char name[TALLY_OPTION_TEXT_MOST];
    char value[TALLY_OPTION_TEXT_MOST];
    bool negated = *condition.at == '!';
    tally_substring rest = {condition.at + negated, condition.length - negated};
    tally_substring part;

    if (!split(&rest, '=', &part) || !rest.length || !about) return false;
    snprintf(name, sizeof name, "%.*s", (int)part.length, part.at);
    tally_options_get(about, options, name, value);
    for (rest = (tally_substring){rest.at + 1, rest.length - 1};
         split(&rest, '|', &part);)
        if (tally_substring_is(part, value)) return !negated;
    return negated;
}

bool tally_clause_applies(const tally_clause *clause, const tally_about *about,
                          const void *options)
{
    tally_substring rest = clause->conditions;
    tally_substring condition;

    while (options && tally_substring_next(&rest, &condition))
        if (!tally_condition_holds(condition, about, options)) return false;
    return true;
}

bool tally_declaration_has(const char *text, tally_verb verb, tally_substring word,
                           const tally_about *about, const void *options)
{
    tally_clause clause;

    if (!text || !memmem(text, strlen(text), word.at, word.length)) return false;
    while (tally_clause_next(&text, verb, &clause))
        if (tally_clause_has(&clause, word) &&
            tally_clause_applies(&clause, about, options))
            return true;
    return false;
}

bool tally_provides(const tally_about *about, const void *options,
                    const char *capability)
{
    const tally_substring word = {capability, strlen(capability)};

    return tally_declaration_has(about->brings, TALLY_PROVIDES, word, about, options);
}

const tally_about *tally_spec_member(const tally_family *family, const char *spec)
{
    char name[TALLY_LABEL_MOST];

    snprintf(name, sizeof name, "%.*s", (int)strcspn(spec, ":"), spec);
    return tally_family_lookup(family, name);
}

bool tally_spec_provides(const tally_family *family, const char *spec,
                         const char *capability)
{
    const tally_about *about = tally_spec_member(family, spec);

    return about && tally_provides(about, NULL, capability);
}

tally_substring tally_implied_default(const tally_about *about, const char *option)
{
    tally_substring value = {0};
    tally_clause clause;

    for (const char *text = about->brings;
         !value.at && tally_clause_next(&text, TALLY_IMPLIES, &clause);)
        if (!clause.conditions.length) value = tally_clause_value(&clause, option);
    return value;
}

bool tally_family_has_built_in(const tally_family *family, const char *name)
{
    for (const tally_about *const *member = family->members; *member; member++)
        if (name && strcmp((*member)->name, name) == 0) return true;
    return false;
}
