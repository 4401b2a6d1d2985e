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

/* ---- remedy.c: changes that resolve all conflicts; each is tried on a copy before a message proposes it ---- */

enum { TALLY_REMEDY_STEPS_MAX = 8 };

typedef struct tally_remedy {
    char added[TALLY_CHOICE_TEXT_MOST];             /* " --flag value" for each */
    const setting *removed[TALLY_REMEDY_STEPS_MAX]; /* of the run */
    size_t removed_count;
    size_t further; /* steps that tally_remedy_complete has added */
} tally_remedy;

/* Adds the flags that the conflict's declaration advises ("; use --flag value"), or else the
 * default of the key that it rejects.  false: there are none. */
bool tally_remedy_add_declared(tally_remedy *r, const tally_conflict *conflict);

/* Removes the setting that has led to c, one side of the conflict; if it is that of a stored
 * run, overrides it by the default.  false: there is none. */
bool tally_remedy_remove(tally_remedy *r, const settings *s,
                         const tally_conflict *conflict, const tally_choice *c);

/* Adds to r until the run has no conflict with these facts; false if that fails. */
bool tally_remedy_complete(tally_remedy *r, const settings *s, tally_facts facts);

/* Whether r adds a member of a family, or one of its keys. */
bool tally_remedy_changes_method(const tally_remedy *r);

/* *changed <- the resolved run with r.  It borrows from the request, and is closed by
 * tally_settings_close, after a failure too.  Returns TALLY_OPTION or TALLY_MEMORY. */
tally_status tally_remedy_apply(const tally_remedy *r, const settings *request,
                                settings *changed);

#endif
