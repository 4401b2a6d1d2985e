/* list.h — the files of a set of images, with the folder-given class and split of each. */

#ifndef TALLY_DATA_IMAGE_FOLDER_LIST_H
#define TALLY_DATA_IMAGE_FOLDER_LIST_H

#include "base/strbuf.h"
#include "data/image/folder/layout.h"
#include "data/image/folder/names.h"
#include "data/messages/name_list.h"

enum {
    TALLY_NO_CLASS = -1,  /* outside the class folders */
    TALLY_UNLABELED = -2, /* an image that awaits a label */
    TALLY_LABEL_FILE = -3 /* a table that has supplied labels */
};

typedef struct tally_image_file {
    uint32_t name;      /* offset in names of the path relative to the root */
    uint32_t kilobytes; /* file size */
    uint64_t stamp;     /* changes when the file is rewritten */
    int32_t class;      /* or one of the values above */
    double target;      /* of a regression */
    tally_split set;
    int16_t part;          /* the split whose folder holds it, or TALLY_NO_SPLIT */
    bool looks_like_image; /* before it is decoded */
} tally_image_file;

/* All owned. */
typedef struct tally_image_list {
    char *root;
    tally_strbuf names;
    tally_image_file *file; /* sorted by path within each part */
    size_t count, file_capacity;
    char **class; /* names in UTF-8 */
    size_t classes, class_capacity;
    struct json_t *class_index;    /* by name, until the classes are sorted */
    tally_encoding encoding;       /* of their names, until then */
    bool has[3];                   /* folders or tables define that split */
    tally_name_list skipped;       /* folders and broken links that were not read */
    size_t skipped_images;         /* in them */
    size_t unlabeled;              /* images that were removed for lack of a label */
    tally_name_list unlabeled_in;  /* their folders */
    tally_name_list label_sources; /* other than folders */
    tally_name_list split_folders; /* that have labeled images */
    size_t unmatched_rows;         /* of label tables: they name no image */
} tally_image_list;

/* Lists all files below root.  Close l also after a failure.  Returns TALLY_FILE,
 * TALLY_FORMAT or TALLY_MEMORY. */
tally_status tally_image_list_read(tally_image_list *l, const char *root,
                                   const tally_image_layout *layout);

const char *tally_image_list_name(const tally_image_list *l, size_t i);

/* *class <- the index of the class with that name, which is added if it is new. */
tally_status tally_image_list_class(tally_image_list *l, const char *name,
                                    int32_t *class);

/* Sorts the classes by name and removes those for which keep is false, which no file has.
 * keep may be NULL. */
tally_status tally_image_list_sort_classes(tally_image_list *l, const bool *keep);

/* A list with sorted classes, as a message to another rank. */
void tally_image_list_pack(const tally_image_list *l, tally_strbuf *out);
tally_status tally_image_list_unpack(tally_image_list *l, const char *packed);

void tally_image_list_close(tally_image_list *l);

#endif
