/* name_index.h — finds the image that a cell of a table names. */

#ifndef TALLY_DATA_IMAGE_FOLDER_NAME_INDEX_H
#define TALLY_DATA_IMAGE_FOLDER_NAME_INDEX_H

#include "data/image/folder/list.h"

typedef struct tally_indexed_image {
    const char *path, *name; /* in the list's names */
    size_t stem;             /* length of the name without its extension */
    tally_image_file *file;
    bool needs_label; /* it was TALLY_UNLABELED when the index was built */
    uint64_t columns; /* for the caller: a bit for each column that has named it */
} tally_indexed_image;

typedef struct tally_name_index {
    tally_indexed_image *image; /* the caller frees it; sorted by stem */
    size_t count;
} tally_name_index;

/* Indexes the images in the splits of l, which is borrowed.  Returns TALLY_MEMORY. */
tally_status tally_name_index_open(tally_name_index *x, tally_image_list *l);

/* The one image that "1", "1.jpg" or "train/1.jpg" names, or NULL.  With TALLY_NO_SPLIT for
 * `part`, the first split that has such an image counts. */
tally_indexed_image *tally_name_index_find(const tally_name_index *x, const char *path,
                                           int part);

#endif
