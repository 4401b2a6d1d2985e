/* layout.h — which folders of a set of images are its training, validation and test sets. */

#ifndef TALLY_DATA_IMAGE_FOLDER_LAYOUT_H
#define TALLY_DATA_IMAGE_FOLDER_LAYOUT_H

#include "base/file.h"
#include "data/image/image_schema.h"
#include "data/io/decoder.h"

/* How a folder is to be read; all borrowed. */
typedef struct tally_folder_rules {
    const tally_image_schema *schema; /* of an earlier run, if it has classes */
    bool nested;        /* subfolders are classes, whatever they look like */
    bool is_test;       /* the folder is only evaluated on, and needs no training set */
    bool is_part;       /* of the data of all hosts, so one class is enough */
    bool unlabelled;    /* labels are not needed */
    const char *labels; /* auto, names, folders, or the path of a table */
    const char *column; /* of that table; NULL: it is detected */
    bool has_targets;   /* the labels in that table are numbers to predict */
    int alike;          /* the option */
    tally_encoding encoding; /* of that table, and of names that are not UTF-8 */
} tally_folder_rules;

/* Paths are relative to the root. */
typedef struct tally_image_layout {
    char base[TALLY_PATH_MOST];      /* holds the splits or the classes; "": the root */
    char folder[3][TALLY_PATH_MOST]; /* of each split; "": none */
    bool has_folders;        /* one of them is set; otherwise base has the classes */
    bool inside;             /* each class folder has one folder per split */
    tally_encoding encoding; /* of names that are not UTF-8 */
} tally_image_layout;

/* Returns TALLY_FORMAT if the layout is ambiguous, or TALLY_FILE. */
tally_status tally_image_layout_find(tally_image_layout *l, const char *root,
                                     const tally_folder_rules *rules);

#endif
