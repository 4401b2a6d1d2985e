/* listing.h — lists the data files in a folder, or those that match a pattern. */

#ifndef TALLY_DATA_ROWS_LISTING_H
#define TALLY_DATA_ROWS_LISTING_H

#include "data/rows/files.h"

/* Set the first group in a zeroed struct. */
typedef struct tally_listing {
    const char *extensions; /* of the shards; NULL: files of rows, and texts */
    bool is_probe;          /* stop at the first image, and read no table's log */
    bool is_legacy;         /* version.h */

    tally_file_list shards, texts;
    tally_file_list hidden; /* shards such as _temporary/0/part-0.parquet */
    bool has_image;
} tally_listing;

tally_status tally_listing_read(tally_listing *l, const char *folder);
void tally_listing_close(tally_listing *l);

tally_status tally_file_list_add(tally_file_list *l, const char *path);
tally_status tally_file_list_match(tally_file_list *l, const char *pattern);
void tally_file_list_close(tally_file_list *l);

#define TALLY_SCOPED_LISTING __attribute__((cleanup(tally_listing_close))) tally_listing

#endif
