/* directory.h — lists, links, exchanges and removes directories of files.  All functions are local. */

#ifndef TALLY_BASE_SYSTEM_DIRECTORY_H
#define TALLY_BASE_SYSTEM_DIRECTORY_H

#include "base/file.h"

/* tally_file_look for a name below a directory. */
tally_status tally_directory_has(const char *path, const char *name, bool *exists);

/* Calls `visit` for each name that matches a pattern of fnmatch, until a call fails.  Only a
 * pattern with a leading dot matches hidden names.  A directory that does not exist is empty; any
 * other failure to list it is TALLY_FILE. */
tally_status tally_directory_visit(const char *path, const char *pattern,
                                   tally_status (*visit)(const void *context,
                                                         const char *directory,
                                                         const char *name),
                                   const void *context);

/* Removes the files and directories that match, such as those that tally_directory_remove has left.
 * Keeps the thread's last failure. */
void tally_directory_remove_matching(const char *path, const char *pattern);

/* Copies a file, if `from` has it, and makes `to` for that. */
tally_status tally_directory_copy_file(const char *from, const char *to,
                                       const char *name);

/* Makes `to` anew with the files of `from`, as hard links or else as copies, and syncs it. */
tally_status tally_directory_link(const char *from, const char *to);

/* Renames a file or a directory, or returns TALLY_FILE.  The new name is not synced. */
tally_status tally_rename(const char *from, const char *to);

/* Gives each directory the name of the other, likewise. */
tally_status tally_directory_exchange(const char *a, const char *b);

/* tally_file_exists for a name below a folder; false if the path is too long. */
bool tally_exists_in(const char *folder, const char *name);

/* Whether the path leads to a directory, also through a link. */
bool tally_is_directory(const char *path);

/* Whether both paths lead to one existing file or directory. */
bool tally_is_same_file(const char *a, const char *b);

#endif
