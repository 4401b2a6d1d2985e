/* records.h — the records of a delimited text, as cells. */

#ifndef TALLY_DATA_TABULAR_CSV_RECORDS_H
#define TALLY_DATA_TABULAR_CSV_RECORDS_H

#include "data/io/stream.h"

/* More columns, or a longer cell, are refused: nobody's table has them. */
enum { TALLY_CELLS_MOST = 100000, TALLY_CELL_MOST = 1 << 20 };

typedef struct tally_cell {
    const char
        *at; /* in the window; without blanks around it, and without its quotes */
    uint32_t n;
    bool doubled; /* each quote in it stands for half a quote */
} tally_cell;

typedef struct tally_records {
    const char *name; /* borrowed; begins error sentences */
    char separator;   /* ' ': any number of blanks, also before the first cell */
    bool exact;       /* blanks belong to a cell */
    size_t line;      /* where the record starts, from 1 */
    size_t next_line;
    size_t count;     /* of its cells */
    tally_cell *cell; /* owned */
    size_t capacity;
} tally_records;

/* Splits the record at p; *next <- behind its end, or NULL when text[p, end) breaks off
 * inside it and more may follow.  *end is a NUL.  An empty line is one empty cell.
 * Returns TALLY_FORMAT with file, line and field, or TALLY_MEMORY. */
tally_status tally_records_split(tally_records *r, const char *p, const char *end,
                                 bool last, const char **next);

/* The next record of a stream, from *at in its window; *found: false behind the last.
 */
tally_status tally_records_next(tally_records *r, tally_stream *s, size_t *at,
                                bool *found);

/* Whether it says nothing of the data: all cells are empty, or it is a fence (```) of
 * Markdown, or the line "sep=;" that tells Excel the separator. */
bool tally_records_is_blank(const tally_records *r);

void tally_records_close(tally_records *r);

#endif
