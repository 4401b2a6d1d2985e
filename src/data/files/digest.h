/* digest.h — hashes the content of files at a bounded cost. */

#ifndef TALLY_DATA_FILES_DIGEST_H
#define TALLY_DATA_FILES_DIGEST_H

#include <stdint.h>

/* A hash of a file's size and of at most max_bytes of it, in evenly spaced pieces that include the
 * first and the last byte.  Bytes that cannot be read add nothing. */
uint64_t tally_file_digest(const char *path, uint64_t size, uint64_t max_bytes);

/* A pass over a host's copy of some files, which reads at most 4 GiB.  Set `total` in a zeroed struct. */
typedef struct tally_copy_scan {
    uint64_t total, done; /* bytes of all files, and of those so far */
    double allowance;     /* bytes that earlier files have left unread */
} tally_copy_scan;

/* The digest of the next file, which gets a share of the bytes in proportion to its size. */
uint64_t tally_copy_scan_next(tally_copy_scan *c, const char *path, uint64_t size);

#endif
