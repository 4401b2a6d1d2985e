/* csv_parse.h — a delimited text, or arrays of NumPy, as a frame: learned from, or read as
 * a schema says. */

#ifndef TALLY_DATA_CSV_PARSE_H
#define TALLY_DATA_CSV_PARSE_H

#include "data/tabular/csv/csv_columns.h"
#include "data/tabular/matrix.h"

/* What came of a file, for people. */
typedef struct tally_csv_account {
    size_t rows;            /* that say something */
    size_t above, below;    /* lines around the names that were passed over */
    size_t unknown;         /* cells with a word that training did not have */
    bool nameless, foreign; /* no line names the columns; some text is no UTF-8 */
    bool has_other;         /* the file has test rows too: TALLY_PART_OTHER */
    size_t *missing; /* rows without a value, by column of the schema, then without a
                        label; lives as long as the reader */
} tally_csv_account;

/* What is asked of a file. */
typedef struct tally_csv_wishes {
    const tally_csv *options; /* borrowed until close */
    bool learns;              /* the schema is described first, and its words grow */
    bool labelled;            /* a row has its label; else that column is passed over */
    tally_matrix_part part;   /* of an archive */
} tally_csv_wishes;

typedef struct tally_csv_reader tally_csv_reader;

/* r reads the rows of s, which are borrowed until close, as frame f has them; schema says
 * what the columns are.  schema and f must be closed also after a failure: TALLY_OPTION, TALLY_FORMAT with
 * file, line and field, or TALLY_MEMORY.  Local. */
tally_status tally_csv_reader_open(tally_csv_reader **r, tally_csv_wishes wishes,
                                   tally_stream *s, tally_schema *schema,
                                   tally_frame *f);

/* Appends the next row to the frame; *found: false behind the last. */
tally_status tally_csv_reader_next(tally_csv_reader *r, bool *found);

/* The form of the file, the cells of the row that was read last, and what came so far.
 */
const tally_dialect *tally_csv_reader_form(const tally_csv_reader *r);
const tally_records *tally_csv_reader_cells(const tally_csv_reader *r);
tally_csv_account tally_csv_reader_account(const tally_csv_reader *r);

void tally_csv_reader_close(tally_csv_reader *r);

#endif
