/* subfolders.h — the folders in a folder, without hidden ones. */

#ifndef TALLY_DATA_IMAGE_FOLDER_SUBFOLDERS_H
#define TALLY_DATA_IMAGE_FOLDER_SUBFOLDERS_H

#include "tally/status.h"

/* A zeroed struct is empty. */
typedef struct tally_subfolders {
    char **name; /* owned, with its strings; sorted */
    size_t count;
    bool has_image; /* beside the folders */
} tally_subfolders;

/* l <- those of root/name; it is closed first.  Returns TALLY_FILE or TALLY_MEMORY. */
tally_status tally_subfolders_read(tally_subfolders *l, const char *root,
                                   const char *name);

void tally_subfolders_close(tally_subfolders *l);

#endif
