/* files.h — the files of a checkpoint that several ranks read, on one disk or several. */

#ifndef TALLY_RUN_CHECKPOINT_SPLIT_FILES_H
#define TALLY_RUN_CHECKPOINT_SPLIT_FILES_H

#include "run/checkpoint/checkpoint.h"

#include <stddef.h>

/* A checkpoint's folder, and the manifest that has been read from it.  Borrowed. */
typedef struct split_folder {
    const char *path;
    const tally_manifest *manifest;
} split_folder;

/* path[TALLY_PATH_MOST] <- that of a file of the manifest; *there <- whether this rank
 * sees it.  TALLY_CORRUPT if it has another length than was written.  Local. */
tally_status split_file_look(split_folder s, const tally_listed *listed, char *path,
                             bool *there);

/* TALLY_CORRUPT unless file i is there with its checksum.  Reads it in blocks.  Local. */
tally_status split_file_verify(split_folder s, size_t i);

/* Checks that some rank sees each file, and that every copy is intact; the ranks of a file
 * system share out the reading.  Files of a single rank are left out.  Collective. */
tally_status split_files_verify(split_folder s, const tally_folder *f);

/* Copies files from other disks to those whose ranks want but lack them.  wanted: file i of the
 * manifest, SPLIT_NO_FILE, or SPLIT_COMMON_FILES for all that are not of a single rank.
 * *any <- whether a rank wants one.  TALLY_CORRUPT if the original is.  Collective. */
tally_status split_files_fetch(split_folder s, const tally_folder *f, ptrdiff_t wanted,
                               bool *any);

enum { SPLIT_NO_FILE = -1, SPLIT_COMMON_FILES = -2 };

#endif
