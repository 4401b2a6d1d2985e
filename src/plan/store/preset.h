/* preset.h — what a strategy sets in a new run, for `tally info` and the reference. */

#ifndef TALLY_PLAN_STORE_PRESET_H
#define TALLY_PLAN_STORE_PRESET_H

#include "tally/option.h"

enum { PRESET_VALUES_MAX = 8, PRESET_TEXT_MAX = 256 };

typedef struct preset_value {
    const char *option;
    char text[PRESET_TEXT_MAX]; /* a spec or "derived" */
    char note[PRESET_TEXT_MAX]; /* how the recipe changes it, or "" */
} preset_value;

/* Returns the number of values.  Local. */
size_t plan_describe_preset(const tally_about *strategy,
                            preset_value values[PRESET_VALUES_MAX]);

/* A sentence if the recipe of `tally train` replaces defaults that a member lists; else NULL. */
const char *plan_note_on_defaults(const tally_about *member);

#endif
