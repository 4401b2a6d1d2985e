/* decimal_marks.h — decides whether each numeric column has decimal points or commas. */

#ifndef TALLY_DATA_TABULAR_CSV_DECIMAL_MARKS_H
#define TALLY_DATA_TABULAR_CSV_DECIMAL_MARKS_H

#include "data/tabular/csv/csv_columns.h"

/* The choices of the option `point`. */
#define TALLY_POINTS "auto|point|comma"

enum { TALLY_DECIMAL_POINT = 1 };

/* Sets f->mark of the slots' numeric columns and f->point; if `learns`, the schema
 * keeps them.  point: the option.  Returns TALLY_FORMAT if a number has two readings. */
tally_status tally_decimal_marks_choose(tally_dialect *f, const tally_csv_slot *slot,
                                        size_t count, tally_schema *schema, int point,
                                        bool learns);

/* For a column k that awaits its mark: takes it from cell c, if that shows one.  Returns
 * TALLY_FORMAT if c has two readings. */
tally_status tally_decimal_marks_settle(tally_dialect *f, size_t k, const tally_cell *c,
                                        size_t line);

#endif
