/* flags.h — what options.c does with each changed flag of a resumed run.  Local. */

#ifndef TALLY_PLAN_RESUME_FLAGS_H
#define TALLY_PLAN_RESUME_FLAGS_H

#include "plan/request/settings.h"

/* Puts the stored keys before those of x's spec.  flags: the earlier ones, or NULL. */
tally_status stored_keys_keep(settings *s, const setting *x, const json_t *flags);

/* s has the stored options and the changed flags, resolved.  Returns TALLY_MISMATCH. */
tally_status ignored_flags_refuse(const settings *s, const char *folder,
                                  const json_t *description);

#endif
