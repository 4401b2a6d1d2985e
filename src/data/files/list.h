/* list.h — the paths of the files of a split. */

#ifndef TALLY_DATA_FILES_LIST_H
#define TALLY_DATA_FILES_LIST_H

#include "tally/status.h"

#include <stddef.h>

extern const char *const tally_split_words[3]; /* "training", "validation", "test" */

/* A zeroed struct is empty. */
typedef struct tally_file_list {
    char **path; /* owned, as are the strings; sorted */
    size_t count, capacity;
    bool are_documents;   /* text files, each one example */
    char partitions[512]; /* the keys of its KEY=VALUE folders, as in "year/month/" */
} tally_file_list;

tally_status tally_file_list_add(tally_file_list *l, const char *path);
void tally_file_list_sort(tally_file_list *l); /* part-9 comes before part-10 */
void tally_file_list_close(tally_file_list *l);

#endif
