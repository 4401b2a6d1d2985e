/* file_set.h — collects files and folders of the launching host in a manifest. */

#ifndef TALLY_CLI_SYNC_CONTENTS_FILE_SET_H
#define TALLY_CLI_SYNC_CONTENTS_FILE_SET_H

#include "cli/sync/contents/exclusion.h"

/* Starts as {0}. */
typedef struct file_set {
    sync_manifest manifest; /* without hashes */
    exclusion_rules rules;
    json_t *scopes;   /* the widest sync_scope with which each folder has been read */
    json_t *excluded; /* the sync_exclusion of each path that stays here */
    bool has_arrow;   /* a Parquet or Arrow file is included */
} file_set;

/* Adds a file, or a folder with what it contains or links to. */
tally_status file_set_add(file_set *set, const char *path, sync_scope scope);

bool path_holds_working_directory(const char *real);

/* Whether it is a run folder that does not hold the working directory. */
bool path_is_separate_run(const char *real);

/* Adds a file, a link or a whole run, if it exists and neither it nor one of its folders is excluded in
 * SCOPE_VISIBLE. */
tally_status file_set_add_optional(file_set *set, const char *real);

/* Adds only the folders and links that lead to a path, which need not exist. */
tally_status file_set_add_parents(file_set *set, const char *path,
                                  char real[TALLY_PATH_MOST]);

/* Adds a folder without its contents. */
tally_status file_set_add_empty(file_set *set, const char *path);

/* Appends the paths within a folder that stay here for this reason. */
void file_set_list_excluded(const file_set *set, const char *folder,
                            sync_exclusion reason, command_line *paths);

/* Where files of an ignored folder have been added, makes `excluded` name only the others. */
tally_status file_set_narrow_exclusions(file_set *set);
void file_set_close(file_set *set);

#endif
