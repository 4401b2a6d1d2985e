/* file_set.h — files and folders of this host that one rsync copies. */

#ifndef TALLY_CLI_SYNC_FILE_SET_H
#define TALLY_CLI_SYNC_FILE_SET_H

#include "base/file.h"
#include "cli/elastic/child.h"

/* All paths are absolute and lead through no symbolic link.  Starts as {0}. */
typedef struct file_set {
    command_line paths;
    command_line excluded; /* inside of those */
    command_line folders;  /* that must exist for the paths as the user wrote them */
    command_line links;    /* the same: pairs of a link and its target */
    bool is_code;          /* hidden files are excluded */
    bool has_arrow;        /* a Parquet or Arrow file is included */
    uint64_t bytes;
} file_set;

/* Adds a file, or a folder with all that it contains or links to. */
tally_status file_set_add(file_set *set, const char *path);

/* Adds only the folders and links that lead to a path, which need not exist. */
tally_status file_set_add_parents(file_set *set, const char *path,
                                  char real[TALLY_PATH_MOST]);

/* Adds a folder without its contents. */
tally_status file_set_add_empty(file_set *set, const char *path);

bool file_set_contains(const file_set *set, const char *real);
void file_set_close(file_set *set);

bool command_has_word(const command_line *list, const char *path);

/* Whether the path is the folder or lies in it. */
bool path_is_within(const char *path, const char *folder);

#endif
