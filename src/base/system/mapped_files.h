/* mapped_files.h — the files that this process has mapped, so that one that changes is named.
 *
 * Thread-safe. */

#ifndef TALLY_BASE_MAPPED_FILES_H
#define TALLY_BASE_MAPPED_FILES_H

#include "tally/status.h"

#include <stddef.h>
#include <stdint.h>

/* Puts the bytes of a lost file at the same address again, or says why it cannot.  It is called on
 * the thread that reads, from the handler of SIGBUS. */
typedef tally_status mapping_restore_function(void *owner, size_t part, char *at,
                                              size_t bytes);

typedef struct file_mapping {
    char *at; /* of a read-only mapping from the file's first byte */
    size_t bytes;
    const char *path;                  /* copied; NULL only with `restore` */
    bool is_private;                   /* messages must not show the path */
    mapping_restore_function *restore; /* may be NULL */
    void *owner;
    size_t part;
} file_mapping;

/* Takes over a mapping of the open `file`, and unmaps it after a failure. */
tally_status tally_mapping_add(file_mapping m, int file);

/* These unmap. */
void tally_mapping_remove(const void *at);
void tally_mappings_remove_all(const void *owner);

/* Says that the mapping around `address` will be read until it is removed, which makes
 * tally_mappings_check cover it.  Any other address is ignored. */
void tally_mapping_watch(const void *address);

/* The number that the next mapping gets. */
uint64_t tally_mappings_next(void);

/* Returns TALLY_MISMATCH if the bytes of a watched mapping from number `first` on have changed.
 * Calls `warn`, unless NULL, if files that show no difference were modified for the first time. */
tally_status tally_mappings_check(uint64_t first,
                                  void (*warn)(void *context, const char *message),
                                  void *context);

/* A page that is lost for good cannot fail a function.  The process names the file on standard
 * error, and calls `end` from the signal handler, which must not return.  Without one it gets
 * SIGBUS. */
void tally_mappings_on_loss(void (*end)(tally_status status));

#endif
