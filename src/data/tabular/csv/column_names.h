/* column_names.h — the names of a table's columns, in hash tables. */

#ifndef TALLY_DATA_TABULAR_CSV_COLUMN_NAMES_H
#define TALLY_DATA_TABULAR_CSV_COLUMN_NAMES_H

#include "tally/status.h"

#include <jansson.h>

/* A zeroed struct is an empty index. */
typedef struct tally_column_names {
    json_t *same, *similar; /* owned; by name, and by name after tally_string_fold */
} tally_column_names;

/* Close n also after a failure, TALLY_MEMORY. */
tally_status tally_column_names_add(tally_column_names *n, const char *name,
                                    size_t column);

/* How many columns have that name or else, unless `exact`, a similar one.  *column <- the
 * first of them. */
size_t tally_column_names_find(const tally_column_names *n, const char *name,
                               bool exact, size_t *column);

/* The length of the first name in a list such as "id+Age 65++zip".  "a+b" is two columns if both exist. */
size_t tally_column_names_first(const tally_column_names *n, const char *list);

void tally_column_names_close(tally_column_names *n);

#endif
