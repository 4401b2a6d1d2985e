/* column_names.h — the names of a table's columns, sorted so that one is found in log time. */

#ifndef TALLY_DATA_TABULAR_CSV_COLUMN_NAMES_H
#define TALLY_DATA_TABULAR_CSV_COLUMN_NAMES_H

#include "tally/status.h"

#include <stddef.h>

typedef struct tally_column_name {
    const char *name; /* borrowed */
    char *key;        /* owned: the name as tally_string_fold leaves it */
    size_t column;
} tally_column_name;

/* Zeroed, it has no names. */
typedef struct tally_column_names {
    tally_column_name *at; /* owned; by key, then by name */
    size_t count;
} tally_column_names;

/* Columns that have a name: exactly, and in any letter case, which includes the former. */
typedef struct tally_column_matches {
    size_t same, similar;
    size_t column; /* one that has it exactly, else a similar one */
} tally_column_matches;

/* name[0..count) must outlive n, which must be closed also after a failure. */
tally_status tally_column_names_open(tally_column_names *n, char *const *name,
                                     size_t count);
tally_column_matches tally_column_names_find(const tally_column_names *n,
                                             const char *name);
void tally_column_names_close(tally_column_names *n);

#endif
