/* lines.h — line numbers of a unit that starts inside a file.
 *
 * Such a unit counts its lines from 1, and its messages are corrected afterwards. */

#ifndef TALLY_DATA_UNITS_LINES_H
#define TALLY_DATA_UNITS_LINES_H

#include "data/units/input.h"

/* The lines of a unit, as its summary stores them. */
typedef struct tally_unit_lines {
    uint64_t count;
    uint64_t first_byte; /* 0: its line numbers are those of the file */
} tally_unit_lines;

/* The lines of a reader that has reached the end of a range. */
tally_unit_lines tally_lines_of(const tally_row_reader *r,
                                const tally_file_range *range);

/* The lines before each unit, in turn.  *total starts as 0. */
uint64_t tally_lines_before(uint64_t *total, tally_unit_lines unit);

/* Corrects the line in the message of a unit's failure, and returns the status. */
tally_status tally_lines_correct_error(const tally_input *in, size_t unit,
                                       tally_status status);

/* Append the rows of a unit that has so many lines before it. */
void tally_row_list_merge(tally_name_list *l, const tally_name_list *more,
                          uint64_t before);
void tally_unusable_merge(tally_unusable_rows *u, const tally_unusable_rows *more,
                          uint64_t before);

#endif
