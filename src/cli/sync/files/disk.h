/* disk.h — the entries of a manifest on a disk: reading, hashing, copying and removing them. */

#ifndef TALLY_CLI_SYNC_FILES_DISK_H
#define TALLY_CLI_SYNC_FILES_DISK_H

#include "base/system/lock_file.h"
#include "cli/sync/files/manifest.h"

#include <dirent.h>
#include <sys/stat.h>

/* TALLY_FILE with "cannot VERB PATH" and errno. */
tally_status disk_failure(const char *verb, const char *path);

/* e <- what is at the path, without its hash.  It refers to path and target. */
tally_status disk_inspect(const char *path, sync_entry *e,
                          char target[TALLY_PATH_MOST]);

/* Whether the path of an entry from disk_inspect has been written or removed since. */
bool disk_has_changed(const sync_entry *e);

/* Sets the hash of a file entry from the first e->bytes at the path. */
tally_status disk_hash(const char *path, sync_entry *e);

/* Whether the file has the entry's content.  A log may have grown since it was listed, so the file
 * is cut to the entry's size: it must be a copy of ours, and have no other link. */
bool disk_verify_copy(const char *path, const sync_entry *e);

/* Shares the blocks if the file system can.  Otherwise disk_clone returns false. */
tally_status disk_copy(const char *from, const char *to);
bool disk_clone(const char *from, const char *to);

/* Mode and time, as far as the file system has them. */
void disk_set_attributes(const char *path, const sync_entry *e);

/* A file or a whole tree; true also if there is none.  Links are not followed. */
bool disk_remove(const char *path);

bool disk_has(const char *folder, const char *name);

/* type: S_IFREG, for example.  Links are followed. */
bool disk_has_type(const char *path, mode_t type);

/* The sorted names in a folder.  Starts as {0}. */
typedef struct disk_listing {
    struct dirent **at;
    int count;
} disk_listing;

tally_status disk_list(disk_listing *l, const char *folder);
void disk_listing_close(disk_listing *l);

/* Opens or creates FOLDER/NAME and locks it, where the file system has locks.  Returns TALLY_BUSY
 * unless it waits. */
tally_status disk_lock(int *descriptor, const char *folder, const char *name,
                       bool waits);

/* The same for a lock that later launches wait for, so that a dead host must not keep it. */
tally_status disk_acquire(tally_lock **lock, const char *folder, const char *name,
                          bool waits);

void disk_close(int *descriptor);

#define SCOPED_LISTING    __attribute__((cleanup(disk_listing_close))) disk_listing
#define SCOPED_DESCRIPTOR __attribute__((cleanup(disk_close))) int

#endif
