/* derived.h — the values that the rules lay below the settings.  Local. */

#ifndef TALLY_PLAN_METHOD_DERIVED_H
#define TALLY_PLAN_METHOD_DERIVED_H

#include "plan/request/settings.h"

enum { DERIVED_REASON_MAX = 320 };

/* Adds a value for the next tally_settings_resolve.  Texts are copied. */
tally_status tally_derived_add(settings *s, derived_value value);

/* Adds one on which no other option depends, and resolves only its own option again. */
tally_status tally_derived_apply(settings *s, derived_value value);

/* text <- the reasons for an option and its keys.  Returns text, or NULL if nothing is derived. */
const char *tally_derived_reason(const settings *s, const char *option,
                                 char text[DERIVED_REASON_MAX]);

#endif
