/* cells.h — what the cell of a table says: a word, a number, or nothing. */

#ifndef TALLY_DATA_TABULAR_CSV_CELLS_H
#define TALLY_DATA_TABULAR_CSV_CELLS_H

#include "data/io/decimal.h"
#include "data/tabular/csv/records.h"

/* How a file writes what is no plain word. */
typedef struct tally_notation {
    char point;          /* of decimals: '.' or ',' */
    const char *missing; /* words for no value, joined by '+'; NULL: the usual ones */
    bool exact;          /* as it stands: only an empty cell has no value */
} tally_notation;

/* word <- the text of a cell in UTF-8, composed (NFC), without blanks around it;
 * *foreign: it was none, and was read as windows-1252.  Returns TALLY_FORMAT when it
 * has a byte 00 or more than TALLY_WORD_MOST - 1 bytes. */
tally_status tally_cell_string(const tally_cell *c, tally_place place, bool exact,
                               char string[TALLY_WORD_MOST], bool *transcoded);

/* key <- the same for words that differ in letter case, width or punctuation at their
 * ends alone. */
void tally_string_fold(const char *string, char key[TALLY_WORD_MOST]);

/* Whether a cell stands for no value. */
bool tally_cell_is_missing(const tally_cell *c, const tally_notation *n);

/* Whether a cell is a finite number that tally_real holds, and which.  Thousands may be
 * set apart by the other point.  Looks at up to 16 bytes behind the cell. */
bool tally_cell_number(const tally_cell *c, const tally_notation *n, double *value);

#endif
