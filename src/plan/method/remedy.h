/* remedy.h — changes to the options of a run that resolve all their conflicts.
 *
 * A remedy is tried on a copy of the settings before an error message proposes it.  Local. */

#ifndef TALLY_PLAN_METHOD_REMEDY_H
#define TALLY_PLAN_METHOD_REMEDY_H

#include "plan/method/validation.h"
#include "plan/request/settings.h"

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
