/* archive.h — the members of an archive or a compressed file, with every checksum verified. */

#ifndef TALLY_DATA_IO_ARCHIVE_H
#define TALLY_DATA_IO_ARCHIVE_H

#include "tally/status.h"

#include <stdint.h>

struct archive_entry;

typedef struct tally_archive {
    struct archive *members; /* libarchive's reader */
    bool is_compressed;      /* the file as a whole */
    struct archive_input *input;
} tally_archive;

/* Reads a regular file from its start, in place of the last one.  Borrows `file` and `name`.
 * add_formats enables the formats of a->members.  Close a also after a failure. */
tally_status tally_archive_open(tally_archive *a, int file, const char *name,
                                int (*add_formats)(struct archive *));

/* *entry <- the next member, or NULL at the end or after a failure. */
tally_status tally_archive_next(const tally_archive *a, struct archive_entry **entry);

/* The name of a member; "": it has none. */
const char *tally_archive_member_name(struct archive_entry *entry);

/* Returns TALLY_FORMAT with the cause of the last failure of a->members. */
tally_status tally_archive_fail(const tally_archive *a);

/* Decompresses the rest of the file, which ends with its checksum. */
tally_status tally_archive_finish(const tally_archive *a);

/* The bytes of the file that have been read. */
uint64_t tally_archive_position(const tally_archive *a);

void tally_archive_close(tally_archive *a);

#endif
