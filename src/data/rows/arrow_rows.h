/* arrow_rows.h — the row reader's part for Parquet and Arrow files. */

#ifndef TALLY_DATA_ROWS_ARROW_ROWS_H
#define TALLY_DATA_ROWS_ARROW_ROWS_H

#include "data/rows/rows.h"

tally_status tally_arrow_rows_open(tally_row_reader *r, const char *path);
tally_status tally_arrow_rows_next(tally_row_reader *r, bool *found);

/* *object <- the current row, which the caller releases also after a failure. */
tally_status tally_arrow_rows_object(const tally_row_reader *r, json_t **object);

#endif
