/* folder.h — lists the files of a folder that has one subfolder per class. */

#ifndef TALLY_DATA_IMAGE_FOLDER_H
#define TALLY_DATA_IMAGE_FOLDER_H

#include "data/image/layout.h"
#include "data/text/strbuf.h"

enum { TALLY_NO_CLASS = -1 };

typedef struct tally_image_file {
    uint32_t name;      /* offset in names of the path relative to the root */
    uint32_t kilobytes; /* file size */
    uint64_t stamp;     /* changes when the file is rewritten */
    int32_t class;      /* TALLY_NO_CLASS: outside the class folders */
    tally_split set;
} tally_image_file;

/* All owned. */
typedef struct tally_image_list {
    char *root;
    tally_strbuf names;
    tally_image_file *file; /* sorted by path within each split */
    size_t count, file_capacity;
    char **class; /* sorted: names in UTF-8 */
    size_t classes, class_capacity;
    bool has_test; /* folders give a test set; otherwise all files are TALLY_TRAIN */
    tally_name_list skipped; /* folders and broken links that were not read */
} tally_image_list;

/* Close l also after a failure.  Returns TALLY_FILE, TALLY_FORMAT or TALLY_MEMORY. */
tally_status tally_image_list_read(tally_image_list *l, const char *root,
                                   tally_folder_rules rules);

const char *tally_image_list_name(const tally_image_list *l, size_t i);

void tally_image_list_close(tally_image_list *l);

#endif
