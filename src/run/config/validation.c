/* validation.c — whether the options of a run can be combined.
 *
 * This file knows no member.  It evaluates their declarations (tally/option.h), and words
 * the first conflict with the options that the user gave and the members that would fit. */

#include "run/config/validation.h"

#include "base/text.h"
#include "run/config/precedence.h"
#include "run/config/traits.h"

#include <string.h>

/* ---- finding a conflict ---- */

static bool is_violated(const tally_selection *s, const tally_choice *c,
                        tally_verb verb, tally_conflict *conflict)
{
    tally_clause clause;
    tally_substring word;

    for (const char *text = c->declaration;
         c->read && tally_selection_next(s, c, &text, verb, &clause);)
        while (tally_substring_next(&clause.words, &word)) {
            const tally_choice *other = tally_selection_find(s, c, word);

            *conflict = (tally_conflict){verb, c, other, word, clause.reason};
            if ((other != NULL) == (verb == TALLY_REJECTS)) return true;
        }
    return false;
}

static tally_conflict unread(const tally_choice *c)
{
    const char *name = c->option->name;

    return (tally_conflict){
        .kind = TALLY_READS, .subject = c, .word = {name, strlen(name)}
    };
}

static bool is_unread(const tally_choice *c, tally_conflict *conflict)
{
    *conflict = unread(c);
    return c->changed && !c->read &&
           tally_option_use_of(c->option->name) == TALLY_UNREAD_FAILS;
}

/* Rejections come first: they name two options and mostly give a reason. */
bool tally_conflict_find(const tally_selection *s, tally_conflict *conflict)
{
    for (size_t i = 0; i < s->count; i++)
        if (is_violated(s, &s->at[i], TALLY_REJECTS, conflict)) return true;
    for (size_t i = 0; i < s->count; i++)
        if (is_unread(&s->at[i], conflict)) return true;
    for (size_t i = 0; i < s->count; i++)
        if (is_violated(s, &s->at[i], TALLY_NEEDS, conflict)) return true;
    return false;
}

/* ---- wording it ---- */

/* The first member for option c that would read or provide `word`, or NULL. */
static const tally_about *first_with(const tally_choice *c, tally_verb verb,
                                     tally_substring word)
{
    const tally_family *family = tally_settings_family(c->option->name);
    const tally_about *member;

    for (size_t i = 0; family && (member = tally_family_at(family, i)); i++) {
        TALLY_SCOPED char *text = NULL;

        if (!tally_traits_declare(c->option->name, false, member, NULL, &text) &&
            tally_declaration_has(text, verb, word, member, NULL))
            return member;
    }
    return NULL;
}

const tally_choice *tally_conflict_remedy(const tally_selection *s,
                                          const tally_conflict *conflict,
                                          const tally_about **member)
{
    tally_verb verb = conflict->kind == TALLY_NEEDS ? TALLY_PROVIDES : TALLY_READS;

    for (size_t i = 0; i < s->count && conflict->kind != TALLY_REJECTS; i++)
        if ((*member = first_with(&s->at[i], verb, conflict->word))) return &s->at[i];
    return NULL;
}

/* Returns the option whose member is the cause of the conflict, and appends to `remedy`
 * what would resolve it: " --trainer lockstep --exchange gather".  It follows up to
 * `depth` options that are not read themselves. */
static const tally_choice *find_cause(const tally_selection *s,
                                      const tally_conflict *conflict, int depth,
                                      char remedy[TALLY_CHOICE_TEXT_MOST])
{
    const tally_about *member;
    const tally_choice *c = depth ? tally_conflict_remedy(s, conflict, &member) : NULL;
    char flag[TALLY_FLAG_MOST];

    if (!c) return tally_selection_option(s, "trainer");
    const tally_conflict next = unread(c);
    const tally_choice *cause = c->read ? c : find_cause(s, &next, depth - 1, remedy);
    size_t used = strlen(remedy);

    tally_text_append(remedy, TALLY_CHOICE_TEXT_MOST, &used, " %s %s",
                      tally_choice_flag(c, flag), member->name);
    return cause;
}

/* Whether the user can remove the option. */
static bool is_removable(const tally_choice *c)
{
    return c->given && c->changed;
}

/* text <- what to do, unless the reason says it after a semicolon. */
static void advise(const tally_conflict *conflict, const char *remedy, char *text,
                   size_t most)
{
    const tally_substring reason = conflict->reason;
    const tally_choice *other = conflict->other;
    char flag[TALLY_FLAG_MOST];
    size_t used = 0;
    size_t count = 0;

    text[0] = '\0';
    if (reason.length)
        tally_text_append(text, most, &used, ": %.*s", (int)reason.length, reason.at);
    if (reason.length && memchr(reason.at, ';', reason.length)) return;
    if (remedy[0] && ++count) tally_text_append(text, most, &used, "; use%s", remedy);
    if (other && other != conflict->subject && is_removable(other))
        tally_text_append(text, most, &used, "%s remove %s", count++ ? ", or" : ";",
                          tally_choice_flag(other, flag));
    if (other != conflict->subject && is_removable(conflict->subject))
        tally_text_append(text, most, &used, "%s %s",
                          remedy[0] ? ", or remove"
                          : count   ? " or"
                                    : "; remove",
                          tally_choice_flag(conflict->subject, flag));
}

static tally_status refuse(const tally_selection *s, const tally_conflict *conflict)
{
    char first[TALLY_CHOICE_TEXT_MOST];
    char second[TALLY_CHOICE_TEXT_MOST];
    char remedy[TALLY_CHOICE_TEXT_MOST] = "";
    char advice[2 * TALLY_CHOICE_TEXT_MOST];
    const tally_choice *a = conflict->subject;
    const tally_choice *b = conflict->other;

    if (!b) b = find_cause(s, conflict, 3, remedy);
    advise(conflict, remedy, advice, sizeof advice);
    if (a == b)
        return TALLY_FAIL(OPTION, "%s is not supported%s",
                          tally_choice_describe(a, first), advice);
    return TALLY_FAIL(OPTION, "%s cannot be used with %s%s",
                      tally_choice_describe(a, first), tally_choice_describe(b, second),
                      advice);
}

tally_status tally_config_check(const tally_run *run, int ranks)
{
    tally_selection s = ((const settings *)run->config)->selection;
    tally_conflict conflict;

    s.facts.several_ranks = ranks > 1;
    s.facts.no_data = run->sourceless;
    return tally_conflict_find(&s, &conflict) ? refuse(&s, &conflict) : TALLY_OK;
}
