/* files.h — the files of examples that a path stands for: a file, a pattern or a folder. */

#ifndef TALLY_DATA_ROWS_FILES_H
#define TALLY_DATA_ROWS_FILES_H

#include "tally/source.h"

#include "data/files/list.h"
#include "data/messages/name_list.h"

#include <jansson.h>

typedef struct tally_example_files {
    tally_file_list of[3]; /* by tally_split */
    bool is_folder;
    bool has_parts;           /* a path is a folder or a pattern */
    tally_name_list left_out; /* its files that are in no list */
    tally_file_list unread;   /* the paths of those that no description excludes, */
    tally_file_list empty;    /* and of the parts that have 0 bytes */
    bool is_train_unnamed;    /* no name says that the training files are such */
    json_t *card;             /* owned, or NULL: metadata.h */
} tally_example_files;

/* Finds the files of each split; the training set has at least one.  A split whose path is NULL
 * has those of the training folder.  Close f also after a failure.  Returns
 * TALLY_FILE, TALLY_FORMAT, TALLY_OPTION or TALLY_MEMORY.  A run that is continued gets the files
 * that it has recorded (data/files/record.h). */
tally_status tally_example_files_find(tally_example_files *f,
                                      const char *const path[3]);

/* Finds the files of each split, for parts of another format.  extensions: such as ".npy
 * .npz". */
tally_status tally_parts_find(tally_example_files *f, const char *const path[3],
                              const char *extensions);

/* Finds the files for the input of a prediction, in which ab_test_orders.csv beside orders.csv
 * is no test set.  extensions may be NULL. */
tally_status tally_input_parts_find(tally_example_files *f, const char *path,
                                    const char *extensions);

/* Whether a folder has such parts, and no images. */
bool tally_folder_has_parts(const char *path, const char *extensions);

/* Fails if a folder exceeds the limit of data files, which each probe would count again. */
tally_status tally_folder_check_count(const char *path);

/* Appends "; 2 training files, ..." to a text, unless the training set is a file. */
void tally_example_files_describe(const tally_example_files *f, char *text,
                                  size_t capacity, size_t *used);

void tally_example_files_close(tally_example_files *f);

/* Whether a folder has JSON Lines, Parquet or Arrow files, and no images.  is_table: CSV
 * files count too. */
bool tally_folder_has_examples(const char *path, bool is_table);

/* Whether the file starts like a Parquet, an Arrow or a column file. */
bool tally_file_is_arrow(const char *path);

#endif
