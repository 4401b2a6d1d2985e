/* stored_paths.h — the paths that a run reads: listed, and seen from another directory.  Local. */

#ifndef TALLY_PLAN_RESUME_STORED_PATHS_H
#define TALLY_PLAN_RESUME_STORED_PATHS_H

#include "tally/status.h"

#include "base/spec/pairs.h"
#include "base/strbuf.h"
#include "plan/method/selection.h"

#include <jansson.h>

/* Adds the working directory to a description, if it has a name in UTF-8. */
void stored_paths_record(json_t *description);

/* Makes a path in the options absolute if only the recorded directory has it. */
tally_status stored_paths_resolve(json_t *description);

/* key is "" if the option itself is the path. */
typedef tally_status (*stored_paths_visitor)(const void *context, const char *option,
                                             const char *key, char *path);

/* Calls the visitor for each path in the options, until a call fails. */
tally_status stored_paths_visit(const json_t *description, stored_paths_visitor call,
                                const void *context);

enum { FLAG_PATHS_MAX = 16 };

typedef struct flag_paths {
    size_t count;

    struct {
        char key
            [TALLY_FLAG_MOST]; /* in the flag's spec; "": the whole value is the path */
        tally_substring value;
    } at[FLAG_PATHS_MAX];
} flag_paths;

/* The paths of inputs in the value of a flag, such as "data" or "data.test".  They need not exist. */
flag_paths stored_paths_of_flag(const char *name, const char *value);

/* Whether all of them exist. */
bool stored_paths_exist(const char *name, const char *value);

/* Appends the value without them. */
void stored_paths_omit(const char *name, const char *value, tally_strbuf *rest);

#endif
