/* exclusion.h — which files of a copied folder stay on the launching host. */

#ifndef TALLY_CLI_SYNC_CONTENTS_EXCLUSION_H
#define TALLY_CLI_SYNC_CONTENTS_EXCLUSION_H

#include "cli/launch/words.h"
#include "cli/sync/files/disk.h"

/* Begins the names of the temporary files of a fetch. */
#define SYNC_TEMPORARY ".tally-fetch-"

/* The folder of fetch/backup.c in a working directory. */
#define SYNC_BACKUPS ".tally-replaced"

/* Each copies more of a folder than the one before. */
typedef enum sync_scope {
    SCOPE_PROJECT = 1, /* nothing that git ignores */
    SCOPE_VISIBLE, /* also that, unless it is hidden: results, and what a pattern names */
    SCOPE_ARGUMENT, /* also what is hidden */
    SCOPE_NAMED,    /* also that, and the files of editors and tools */
    SCOPE_OWN       /* Tally or its run folder: also what the user excludes */
} sync_scope;

typedef enum sync_exclusion {
    INCLUDED,
    EXCLUDED_TOOL,
    EXCLUDED_BY_USER,
    EXCLUDED_BY_GIT,
    EXCLUDED_CREDENTIAL,
    EXCLUDED_UNREADABLE
} sync_exclusion;

/* Patterns are in pairs: a folder, and a line in the syntax of .gitignore.  Starts as {0}. */
typedef struct exclusion_rules {
    command_line of_options, of_files;
    command_line of_git;       /* outside of repositories */
    command_line repositories; /* about which git has been asked */
    json_t *ignored;           /* the paths that it has listed */
} exclusion_rules;

/* Whether it is the home folder or one above it, which are never copied. */
bool path_contains_home(const char *real);

/* A pattern of --sync-exclude. */
tally_status exclusion_add_option(exclusion_rules *r, const char *pattern);

/* Reads git's rules in the folders above this one. */
tally_status exclusion_approach(exclusion_rules *r, const char *folder);

/* Reads the rules that a folder has for its contents. */
tally_status exclusion_enter(exclusion_rules *r, const char *folder, sync_scope scope);
sync_exclusion exclusion_of(const exclusion_rules *r, const sync_entry *e,
                            sync_scope scope);
void exclusion_close(exclusion_rules *r);

#endif
