/* listing.h — lists the data files in a folder, or those that match a pattern. */

#ifndef TALLY_DATA_ROWS_LISTING_H
#define TALLY_DATA_ROWS_LISTING_H

#include "data/rows/files.h"

#include <jansson.h>

#define TALLY_RARE_PARQUET_EXTENSIONS                                                  \
    ".parq .parquet.snappy .parquet.br .parquet.brotli"

/* Set the first group in a zeroed struct. */
typedef struct tally_listing {
    const char *extensions; /* of the shards; NULL: files of rows, and texts */
    bool is_probe;          /* stop at the first image, and read no table's log */

    tally_file_list shards, texts;
    tally_file_list hidden; /* shards such as _temporary/0/part-0.parquet */
    tally_file_list empty;  /* shards of 0 bytes */
    tally_file_list others; /* all other files but descriptions; none for a probe */
    bool has_image;
} tally_listing;

tally_status tally_listing_read(tally_listing *l, const char *folder);
void tally_listing_close(tally_listing *l);

tally_status tally_file_list_match(tally_file_list *l, const char *pattern);

#define TALLY_SCOPED_LISTING __attribute__((cleanup(tally_listing_close))) tally_listing

/* ---- table_log.c: formats in which a log says which files are current ---- */

/* If the folder is a Delta table, *files <- an array of the paths of its current
 * files from there, which the caller releases; otherwise NULL.  is_top: the folder may also be a
 * partition of a table.  Returns TALLY_UNSUPPORTED for a table whose log cannot be read. */
tally_status tally_table_log_read(const char *folder, bool is_top, json_t **files);

#endif
