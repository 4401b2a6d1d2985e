/* unpack.h — the contents of a compressed file, or of an archive with one file. */

#ifndef TALLY_DATA_IO_UNPACK_H
#define TALLY_DATA_IO_UNPACK_H

#include "data/io/archive.h"

#include <stdint.h>

/* Refuses a decompression bomb with TALLY_FORMAT: more than 128 MiB from data that expands
 * more than 500 times. */
tally_status tally_unpack_check(const char *name, uint64_t packed, uint64_t unpacked);

typedef struct tally_unpacker {
    tally_archive archive;
    const char *name; /* borrowed; of the file */
    char member[256]; /* the name in an archive; "": a compressed file */
    uint64_t unpacked;
} tally_unpacker;

/* file: a regular file, borrowed, which is read from its start.  Returns TALLY_FORMAT if it
 * is damaged, has no or several files, or is a document such as a workbook.  Close
 * u->archive also after a failure. */
tally_status tally_unpacker_open(tally_unpacker *u, int file, const char *name);

/* *got is less than `most` only at the end, where checksums have been verified. */
tally_status tally_unpacker_read(tally_unpacker *u, uint8_t *to, size_t most,
                                 size_t *got);

#endif
