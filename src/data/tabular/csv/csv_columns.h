/* csv_columns.h — what the columns of a delimited text are, and where they go. */

#ifndef TALLY_DATA_TABULAR_CSV_CSV_COLUMNS_H
#define TALLY_DATA_TABULAR_CSV_CSV_COLUMNS_H

#include "data/tabular/csv/dialect.h"
#include "data/tabular/frame.h"

typedef struct tally_csv {
    char *train, *test, *label, *target, *ignore, *words, *missing, *encoding;
    int header, separator, point, alike, scale;
    uint64_t classes_most, words_most;
    bool fill;
} tally_csv;

/* Where a cell of a record goes. */
typedef struct tally_csv_slot {
    size_t cell;   /* in the record */
    size_t place;  /* in a row of the frame */
    size_t column; /* of the schema; its count: the label */
} tally_csv_slot;

/* schema <- what the columns of a training file are, by its beginning; schema->exact is
 * set before.  Returns TALLY_OPTION when there is no column of a name that was asked
 * for, TALLY_FORMAT or TALLY_MEMORY. */
tally_status tally_csv_describe(tally_schema *schema, const tally_csv *o,
                                const tally_dialect *dialect, const char *file);

/* slot[0..*count) <- the cells that are read of a file, its columns found by name, or
 * by position where training had no names; there is room for one more than the schema's
 * columns.  TALLY_FORMAT names what is not there. */
tally_status tally_csv_match(tally_csv_slot *slot, size_t *count,
                             const tally_dialect *dialect, const tally_schema *schema,
                             const tally_frame *f, bool labelled, const char *file);

#endif
