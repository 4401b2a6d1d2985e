/* stream.h — a text file of any size, seen through a window that moves over it. */

#ifndef TALLY_DATA_IO_STREAM_H
#define TALLY_DATA_IO_STREAM_H

#include "tally/status.h"

#include <stdbool.h>
#include <stdint.h>

/* So that whoever looks at eight bytes at a time may look past the end. */
enum { TALLY_STREAM_ZEROS = 16 };

typedef struct tally_stream {
    char *name;       /* owned; begins error sentences */
    char *at;         /* owned; the window: used bytes, then TALLY_STREAM_ZEROS */
    size_t used;      /* of the window */
    size_t skip;      /* at the first window: bytes of a byte-order mark */
    bool ended;       /* nothing follows the window */
    uint64_t size;    /* bytes of a plain file; 0: not known */
    const char *from; /* the encoding it was converted from; NULL: none, and bytes above
                         7F are what they are */
    bool binary;      /* an array of NumPy or an archive: what it holds is no text */
    void *inner;
} tally_stream;

/* Opens a regular file, or standard input for "-", plain or gzip, and fills the window.
 * encoding: a name that iconv knows; NULL: UTF-16 and UTF-32 are told by their marks or
 * zeros, all else stays as it is.  s must be closed also after a failure.  Returns
 * TALLY_FILE, TALLY_FORMAT, TALLY_OPTION or TALLY_MEMORY.  Local. */
tally_status tally_stream_open(tally_stream *s, const char *path, const char *encoding);

/* The same of bytes in memory, borrowed. */
tally_status tally_stream_over(tally_stream *s, const char *name, const uint8_t *bytes,
                               size_t count, const char *encoding);

/* Drops the first `done` bytes of the window and appends what follows, if anything. */
tally_status tally_stream_move(tally_stream *s, size_t done);

/* The window becomes all that is left.  Returns TALLY_MEMORY before there is no room. */
tally_status tally_stream_whole(tally_stream *s);

/* At the first window: all bytes count towards a hash with this seed, and later calls
 * do nothing.  Once the file has ended, that hash: XXH3-64 of the unpacked text. */
void tally_stream_seed(tally_stream *s, uint64_t seed);
uint64_t tally_stream_hash(tally_stream *s);

void tally_stream_close(tally_stream *s);

#endif
