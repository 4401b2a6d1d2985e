/* columns.h — renames and removes the keys of a record, as the options columns and ignore say. */

#ifndef TALLY_DATA_JSONL_COLUMNS_H
#define TALLY_DATA_JSONL_COLUMNS_H

#include "tally/status.h"

#include <jansson.h>

/* A zeroed struct changes nothing. */
typedef struct tally_columns {
    json_t *from;    /* owned: for each key, the column that it is read from */
    json_t *ignored; /* owned: its keys are the columns */
    json_t *unseen;  /* owned: likewise, named columns that no record has had */
} tally_columns;

/* columns: "prompt=question+completion=answer"; ignore: "label+tools".  Either may be NULL.
 * Close c also after a failure.  Returns TALLY_OPTION or TALLY_MEMORY. */
tally_status tally_columns_open(tally_columns *c, const char *columns,
                                const char *ignore);
void tally_columns_close(tally_columns *c);

/* Returns TALLY_FORMAT if the record lacks a column that an example needs. */
tally_status tally_columns_apply(tally_columns *c, json_t *record);

/* After the last record: TALLY_OPTION if a mapped column was in none. */
tally_status tally_columns_check(const tally_columns *c, const char *path);

#endif
