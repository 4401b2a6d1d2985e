/* repeated.h — recognizes a command that a run has seen, also with its inputs in other places.  Local. */

#ifndef TALLY_PLAN_RESUME_REPEATED_H
#define TALLY_PLAN_RESUME_REPEATED_H

#include "base/strbuf.h"
#include "plan/request/settings.h"

#include <jansson.h>

typedef enum repetition {
    REPEATS_NOTHING,
    REPEATS_EXACTLY,
    REPEATS_WITH_OTHER_PATHS
} repetition;

/* commands: the hashes of those that were seen, to which a new one is appended. */
repetition repeated_remember(tally_strbuf *commands, json_t *flags);

/* Reduces the settings of a repeated command to the options in `kept`, and the paths of inputs that have
 * moved.  stored_flags, which may be NULL, gets those paths. */
tally_status repeated_keep_paths(settings *s, repetition kind, const char *kept,
                                 const json_t *options, json_t *stored_flags);

#endif
