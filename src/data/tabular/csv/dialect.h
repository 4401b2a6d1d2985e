/* dialect.h — detects the CSV dialect from the start of a file. */

#ifndef TALLY_DATA_TABULAR_CSV_DIALECT_H
#define TALLY_DATA_TABULAR_CSV_DIALECT_H

#include "data/tabular/csv/cells.h"
#include "data/tabular/csv/column_names.h"

/* The choices of the options; auto comes first and means detection. */
#define TALLY_SEPARATORS "auto|comma|semicolon|tab|space|bar"
#define TALLY_HEADERS    "auto|true|false"
#define TALLY_POINTS     "auto|point|comma"

enum { TALLY_HEADER_AUTO, TALLY_HEADER_TRUE, TALLY_HEADER_FALSE };

enum { TALLY_DIALECT_MAX_NAMES = 100 }; /* expected names */

/* The user's choices, as indices into those lists. */
typedef struct tally_dialect_options {
    int separator, header, point;
    tally_notation notation;
    const char *const *names; /* expected column names, as far as known */
    size_t name_count;
} tally_dialect_options;

typedef struct tally_dialect {
    char separator;
    tally_notation notation;
    size_t columns;
    size_t seen, bytes;       /* data records, and bytes, that detection examined */
    char **name;              /* owned, with its strings; NULL: no header */
    size_t first;             /* non-blank records before the data */
    size_t above, below;      /* of these: titles above the header, units below it */
    bool *number;             /* owned; most examined cells of the column are numbers */
    bool *is_index;           /* owned; the column is a row index: 1, 2, 3, ... */
    bool *empty;              /* owned; all cells of the column are missing */
    bool transcoded;          /* a name was not UTF-8 */
    size_t label;             /* the default label column, from 1; 0: none */
    const char *label_name;   /* borrowed; an alias for it; NULL: none */
    tally_column_names index; /* of name; owned */
} tally_dialect;

/* Examines the first window of s.  If the text is ambiguous, returns TALLY_FORMAT and
 * names the option to set.  Close f also after a failure. */
tally_status tally_dialect_detect(tally_dialect *f, const tally_stream *s,
                                  const tally_dialect_options *options);

/* f <- the dialect of `columns` numeric columns without a header. */
tally_status tally_dialect_numeric(tally_dialect *f, size_t columns);

void tally_dialect_close(tally_dialect *f);

#endif
