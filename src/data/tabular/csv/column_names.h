/* column_names.h — the names of a table's columns, sorted for binary search. */

#ifndef TALLY_DATA_TABULAR_CSV_COLUMN_NAMES_H
#define TALLY_DATA_TABULAR_CSV_COLUMN_NAMES_H

#include "tally/status.h"

#include <stddef.h>

typedef struct tally_column_name {
    const char *name; /* borrowed */
    char *key;        /* owned: the name after tally_string_fold */
    size_t column;
} tally_column_name;

/* A zeroed struct is an empty index. */
typedef struct tally_column_names {
    tally_column_name *at; /* owned; sorted by key, then by name */
    size_t count;
} tally_column_names;

/* Numbers of exact and of case-insensitive matches; the latter include the former. */
typedef struct tally_column_matches {
    size_t same, similar;
    size_t column; /* an exact match if there is one, otherwise a similar one */
} tally_column_matches;

/* name[0..count) must outlive n, which must be closed also after a failure. */
tally_status tally_column_names_open(tally_column_names *n, char *const *name,
                                     size_t count);
tally_column_matches tally_column_names_find(const tally_column_names *n,
                                             const char *name);
void tally_column_names_close(tally_column_names *n);

#endif
