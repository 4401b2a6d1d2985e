/* validation.h — whether the options of a run can be combined. */

#ifndef TALLY_PLAN_METHOD_VALIDATION_H
#define TALLY_PLAN_METHOD_VALIDATION_H

#include "tally/run.h"

#include "plan/request/settings.h"

typedef struct tally_conflict {
    /* TALLY_READS: nothing reads the subject.  TALLY_NEEDS: nothing provides `word`.
     * TALLY_REJECTS: the subject rejects `other`. */
    tally_verb kind;
    const tally_choice *subject, *other;
    tally_substring word, reason;
} tally_conflict;

/* Finds the first conflict among the declarations; false when there is none.  It depends
 * on the selection alone. */
bool tally_conflict_find(const tally_selection *s, tally_conflict *conflict);

/* The conflict that c would have if nothing read it. */
tally_conflict tally_conflict_unread(const tally_choice *c);

/* The option whose *member would read or provide what is missing, or NULL. */
const tally_choice *tally_conflict_remedy(const tally_selection *s,
                                          const tally_conflict *conflict,
                                          const tally_about **member);

/* ---- refusal.c ---- */

/* Returns TALLY_OPTION for a conflict among the resolved options on that many ranks.  no_data: the
 * trainer reads none.  Reads no file and changes nothing. */
tally_status tally_settings_check(const settings *request, int ranks, bool no_data);

#endif
