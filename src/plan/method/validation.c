/* validation.c — whether the options of a run can be combined.
 *
 * This file knows no member.  It evaluates their declarations (tally/option.h);
 * refusal.c words the first conflict. */

#include "plan/method/validation.h"

#include "plan/method/traits.h"
#include "plan/request/settings.h"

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

tally_conflict tally_conflict_unread(const tally_choice *c)
{
    const char *name = c->option->name;

    return (tally_conflict){
        .kind = TALLY_READS, .subject = c, .word = {name, strlen(name)}
    };
}

static bool is_unread(const tally_choice *c, tally_conflict *conflict)
{
    *conflict = tally_conflict_unread(c);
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

/* ---- the option that would resolve it ---- */

/* A member for option c that would read or provide `word`, or NULL: the one that the subject implies, or the first. */
static const tally_about *first_with(const tally_choice *c, tally_verb verb,
                                     tally_substring word, const tally_choice *subject)
{
    const tally_family *family = tally_settings_family(c->option->name);
    const tally_substring implied = tally_implied_default(
        &(tally_about){.brings = subject->declaration}, c->option->name);
    const tally_about *member, *found = NULL;

    for (size_t i = 0; family && (member = tally_family_at(family, i)); i++) {
        TALLY_SCOPED char *text = NULL;

        if ((!found || (implied.at && tally_substring_is(implied, member->name))) &&
            !tally_traits_declare(c->option->name, false, member, NULL, &text) &&
            tally_declaration_has(text, verb, word, member, NULL))
            found = member;
    }
    return found;
}

const tally_choice *tally_conflict_remedy(const tally_selection *s,
                                          const tally_conflict *conflict,
                                          const tally_about **member)
{
    tally_verb verb = conflict->kind == TALLY_NEEDS ? TALLY_PROVIDES : TALLY_READS;
    const tally_choice *first = NULL;

    /* The smallest change is to an option that the trainer reads. */
    for (size_t i = 0; i < s->count && conflict->kind != TALLY_REJECTS; i++) {
        const tally_choice *c = &s->at[i];
        const bool is_small = c->read && strcmp(c->option->name, "trainer") != 0;
        const tally_about *with =
            first && !is_small ? NULL
                               : first_with(c, verb, conflict->word, conflict->subject);

        if (!with) continue;
        *member = with;
        first = c;
        if (is_small) break;
    }
    return first;
}
