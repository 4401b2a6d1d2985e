/* records.h — splits delimited text into records and cells. */

#ifndef TALLY_DATA_TABULAR_CSV_RECORDS_H
#define TALLY_DATA_TABULAR_CSV_RECORDS_H

#include "data/io/stream.h"

/* Limits on the number of columns and the length of a cell.  The first is checked when the
 * array of cells doubles, so it must be a power of two. */
enum { TALLY_CELLS_MOST = 1 << 17, TALLY_CELL_MOST = 1 << 20 };

typedef struct tally_cell {
    const char *at; /* in the window; trimmed, and without its quotes */
    uint32_t n;
    bool doubled; /* contains escaped (doubled) quotes */
} tally_cell;

/* The choices of the option `quotes`. */
#define TALLY_QUOTES "true|false|auto"
#define TALLY_QUOTES_HELP                                                              \
    "whether double quotes enclose fields; auto: unless the line is a row only without them"

enum { TALLY_QUOTES_TRUE, TALLY_QUOTES_FALSE, TALLY_QUOTES_AUTO };

typedef struct tally_records {
    const char *name; /* borrowed; prefix of error messages */
    char separator;   /* ' ': any number of blanks, also before the first cell */
    bool exact;       /* blanks belong to a cell */
    size_t line;      /* where the record starts, from 1 */
    size_t next_line;
    size_t count;     /* cells in the record */
    tally_cell *cell; /* owned */
    size_t capacity;
    int quotes;
    size_t columns;   /* of a row, for TALLY_QUOTES_AUTO; 0: unknown */
    bool is_unquoted; /* it has read the quotes of the record as text */
    /* The record is malformed even with its quotes as text; it is one line, and the error is set. */
    bool is_malformed;
} tally_records;

/* Splits the record at p; *next <- the start of the next one, or NULL if text[p, end)
 * ends inside it and more may follow.  *end is a NUL.  An empty line is one empty cell.
 * Returns TALLY_FORMAT with file, line and field, or TALLY_MEMORY. */
tally_status tally_records_split(tally_records *r, const char *p, const char *end,
                                 bool last, const char **next);

/* The next record of a stream, from *at in its window; *found: false after the last. */
tally_status tally_records_next(tally_records *r, tally_stream *s, size_t *at,
                                bool *found);

/* Whether the record holds no data: all cells are empty, or it is a Markdown fence
 * (```), the end-of-file character of DOS or Excel's line "sep=;". */
bool tally_records_is_blank(const tally_records *r);

void tally_records_close(tally_records *r);

#endif
