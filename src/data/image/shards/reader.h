/* reader.h — reads the encoded images of a shard in order: a WebDataset tar file, or a Parquet or
 * Arrow file with a column of images. */

#ifndef TALLY_DATA_IMAGE_SHARDS_READER_H
#define TALLY_DATA_IMAGE_SHARDS_READER_H

#include "data/io/archive.h"
#include "data/rows/arrow.h"

/* Set the first group in a zeroed struct. */
typedef struct tally_shard_reader {
    const char *label_name; /* a column, extension or JSON key; NULL: the usual ones */
    const char *partitions; /* as in tally_row_request */
    bool merges_keys;       /* adjacent members with one key are always one sample */

    /* The current sample. */
    char name[512];      /* its key, or "row 7" */
    tally_passage image; /* empty: it has none */
    tally_strbuf label;  /* empty: it has none */
    size_t members;      /* its files in a tar archive */

    const char *path;
    bool is_tar; /* `file` is open */
    int file;
    tally_archive tar;
    struct archive_entry *entry; /* the next member; NULL: the end */
    tally_strbuf bytes, text;
    tally_strbuf extensions; /* of the sample's members, each with its NUL */
    uint64_t kinds;          /* a hash of that set */
    tally_arrow_reader arrow;
    const tally_arrow_column *images, *labels; /* labels may be NULL */
    size_t row;                                /* the next one of the batch */
} tally_shard_reader;

/* Opens a file in place of the last one, and borrows the path.  groups: row groups from `first`
 * on; 0: all.  Close r also after a failure. */
tally_status tally_shard_reader_open(tally_shard_reader *r, const char *path,
                                     size_t first, size_t groups);

tally_status tally_shard_reader_next(tally_shard_reader *r, bool *found);

void tally_shard_reader_close(tally_shard_reader *r);

/* The same for the tar file r->path, in tar.c.  Closing accepts a reader without one. */
tally_status tally_shard_tar_open(tally_shard_reader *r);
tally_status tally_shard_tar_next(tally_shard_reader *r, bool *found);
void tally_shard_tar_close(tally_shard_reader *r);

#define TALLY_SCOPED_SHARD_READER                                                      \
    __attribute__((cleanup(tally_shard_reader_close))) tally_shard_reader

#endif
