/* declaration.h — reads what a member declares in tally_about.brings.
 *
 * tally/option.h describes the format.  This file knows one member at a time;
 * plan/method/selection.h puts the members of a run together. */

#ifndef TALLY_BASE_DECLARATION_H
#define TALLY_BASE_DECLARATION_H

#include "tally/option.h"

#include "base/family.h"

/* Part of a string; not terminated. */
typedef struct tally_substring {
    const char *at;
    size_t length;
} tally_substring;

typedef enum tally_verb {
    TALLY_IMPLIES,
    TALLY_PROVIDES,
    TALLY_NEEDS,
    TALLY_REJECTS,
    TALLY_READS,
    TALLY_IGNORES,
    TALLY_USES,
    TALLY_DEFINES /* for a resume; see plan/resume/changes.h */
} tally_verb;

/* One line of a declaration: [if CONDITIONS] VERB WORDS [: REASON] */
typedef struct tally_clause {
    tally_substring conditions;
    tally_verb verb;
    tally_substring words, reason;
} tally_clause;

bool tally_substring_is(tally_substring s, const char *text);

/* Takes the first word off *words; false when there is none. */
bool tally_substring_next(tally_substring *words, tally_substring *word);

/* Takes the next clause with that verb off *text, which may be NULL; false when there is
 * none. */
bool tally_clause_next(const char **text, tally_verb verb, tally_clause *clause);

/* Whether `word` is among the words of the clause. */
bool tally_clause_has(const tally_clause *clause, tally_substring word);

/* The VALUE of the clause's word NAME=VALUE; .at is NULL when it has no such word. */
tally_substring tally_clause_value(const tally_clause *clause, const char *name);

/* Whether a condition KEY=A|B or !KEY=A|B holds for the options of a member.  Any other
 * kind of condition does not. */
bool tally_condition_holds(tally_substring condition, const tally_about *about,
                           const void *options);

/* Whether all conditions of the clause do.  options NULL: they are taken to hold. */
bool tally_clause_applies(const tally_clause *clause, const tally_about *about,
                          const void *options);

/* Whether `text` has a clause that applies, with that verb and word. */
bool tally_declaration_has(const char *text, tally_verb verb, tally_substring word,
                           const tally_about *about, const void *options);

/* Whether the member declares that it provides the capability with these options; NULL:
 * with any. */
bool tally_provides(const tally_about *about, const void *options,
                    const char *capability);

/* Whether the member that a spec ("sgd:l2=0.1") names provides the capability with any options;
 * false when the family has no such member. */
bool tally_spec_provides(const tally_family *family, const char *spec,
                         const char *capability);

/* The member that a spec names, or NULL. */
const tally_about *tally_spec_member(const tally_family *family, const char *spec);

/* The default that the member implies for an option without any condition; .at is NULL
 * when there is none. */
tally_substring tally_implied_default(const tally_about *about, const char *option);

/* Whether a member of this name is built in.  Only those are known to be thread-safe. */
bool tally_family_has_built_in(const tally_family *family, const char *name);

#endif
