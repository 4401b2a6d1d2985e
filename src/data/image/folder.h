/* folder.h — the files of a folder that has a folder a class. */

#ifndef TALLY_DATA_IMAGE_FOLDER_H
#define TALLY_DATA_IMAGE_FOLDER_H

#include "tally/source.h"

enum { TALLY_NO_CLASS = -1 };

typedef struct tally_image_file {
    uint32_t name;      /* its path below the folder begins there in names */
    uint32_t kilobytes; /* of the file */
    uint64_t stamp;     /* another one when the file has been written again */
    int32_t class;      /* TALLY_NO_CLASS: it lies beside the folders */
    tally_split set;
} tally_image_file;

/* All owned. */
typedef struct tally_image_list {
    char *root;
    char *names;
    size_t used, capacity;
    tally_image_file *file; /* in the order of their paths, set by set */
    size_t count, file_capacity;
    char **class; /* sorted: names in UTF-8 */
    size_t classes;
    bool has_set[3]; /* there are folders for them; else all files are in TALLY_TRAIN */
} tally_image_list;

/* It must be closed also after a failure.  Returns TALLY_FILE, TALLY_FORMAT or
 * TALLY_MEMORY. */
tally_status tally_image_list_read(tally_image_list *l, const char *root);

const char *tally_image_list_name(const tally_image_list *l, size_t i);

void tally_image_list_close(tally_image_list *l);

#endif
