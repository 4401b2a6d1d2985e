/* git.h — asks git which files of a repository it ignores. */

#ifndef TALLY_CLI_SYNC_CONTENTS_GIT_H
#define TALLY_CLI_SYNC_CONTENTS_GIT_H

#include "tally/status.h"

#include <jansson.h>

/* Whether the folder has a .git, even a broken one. */
bool git_is_repository(const char *folder);

/* Adds their absolute paths as keys.  Fails with git's message unless git has read all its rules. */
tally_status git_list_ignored(const char *repository, json_t *ignored);

#endif
