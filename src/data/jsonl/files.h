/* files.h — the files of examples that a path stands for: a file, a pattern or a folder. */

#ifndef TALLY_DATA_JSONL_FILES_H
#define TALLY_DATA_JSONL_FILES_H

#include "tally/status.h"

/* A zeroed struct is empty. */
typedef struct tally_file_list {
    char **path; /* owned, as are the strings; sorted */
    size_t count, capacity;
} tally_file_list;

typedef struct tally_example_files {
    tally_file_list train, test; /* test: what a folder has for testing or validation */
    bool is_folder;
    bool are_documents; /* text files, each one example */
    size_t left_out;    /* files of examples that are in neither list */
} tally_example_files;

/* f->train has at least one file.  Close f also after a failure.  Returns TALLY_FILE,
 * TALLY_OPTION or TALLY_MEMORY. */
tally_status tally_example_files_find(tally_example_files *f, const char *path);
void tally_example_files_close(tally_example_files *f);

/* Whether a folder has JSON Lines, Parquet or Arrow files, and no images. */
bool tally_folder_has_examples(const char *path);

/* Whether the file starts like a Parquet or an Arrow file. */
bool tally_file_is_arrow(const char *path);

#endif
