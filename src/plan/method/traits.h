/* traits.h — the declarations (tally/option.h) that members need not write: those of the
 * options themselves, and those that follow from the traits and callbacks of a member. */

#ifndef TALLY_PLAN_METHOD_TRAITS_H
#define TALLY_PLAN_METHOD_TRAITS_H

#include "tally/option.h"

/* What happens when an option is changed and no selected member reads it. */
typedef enum tally_option_use {
    TALLY_ALWAYS_READ,
    TALLY_UNREAD_WARNS, /* comparisons pass the same settings to every method */
    TALLY_UNREAD_FAILS
} tally_option_use;

tally_option_use tally_option_use_of(const char *option);

/* What a resume does about a change; see plan/resume/changes.h. */
typedef enum tally_option_class {
    TALLY_DEFINES_NOTHING,
    TALLY_DEFINES_METHOD,
    TALLY_DEFINES_PROBLEM,
    TALLY_DEFINES_START
} tally_option_class;

typedef struct tally_option_resume {
    tally_option_class value,
        keys;          /* of its value or member, and of that member's keys */
    const char *state; /* the parts of a checkpoint that depend on it; may be NULL */
} tally_option_resume;

tally_option_resume tally_option_resume_of(const char *option);

/* Whether members can conflict with the option as a whole. */
bool tally_option_has_terms(const char *option);

/* *declaration <- everything that holds when `option` selects `member` (or NULL) with
 * `keys` (NULL: with any); the caller frees it.  changed: that is not the default.
 * Returns TALLY_MEMORY. */
tally_status tally_traits_declare(const char *option, bool changed,
                                  const tally_about *member, const void *keys,
                                  char **declaration);

#endif
