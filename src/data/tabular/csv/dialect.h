/* dialect.h — how a delimited text is written, as its beginning tells. */

#ifndef TALLY_DATA_TABULAR_CSV_DIALECT_H
#define TALLY_DATA_TABULAR_CSV_DIALECT_H

#include "data/tabular/csv/cells.h"
#include "data/tabular/csv/column_names.h"

/* The words of options: auto first, where the text decides. */
#define TALLY_SEPARATORS "auto|comma|semicolon|tab|space|bar"
#define TALLY_HEADERS    "auto|true|false"
#define TALLY_POINTS     "auto|point|comma"

enum { TALLY_HEADER_AUTO, TALLY_HEADER_TRUE, TALLY_HEADER_FALSE };

enum { TALLY_DIALECT_MAX_NAMES = 100 }; /* that are looked for */

/* What was asked for, as indices into those words. */
typedef struct tally_dialect_options {
    int separator, header, point;
    tally_notation notation;
    const char *const *names; /* some of the columns, as far as they are known */
    size_t name_count;
} tally_dialect_options;

typedef struct tally_dialect {
    char separator;
    tally_notation notation;
    size_t columns;
    size_t seen, bytes;  /* records of data in the beginning; bytes there */
    char **name;         /* owned, as are the texts; NULL: no line names the columns */
    size_t first;        /* records before the data, blank ones left out */
    size_t above, below; /* of these: titles above the names, units below them */
    bool *number;        /* owned; whether most of a column's cells in the beginning are
                            numbers */
    bool *is_index;      /* owned; whether it numbers the rows: 1, 2, 3, ... */
    bool *empty;         /* owned; whether no cell has a value */
    bool transcoded;     /* a name was no UTF-8 */
    size_t label;        /* the column with the labels when nobody names it, from 1; 0:
                            it must be named */
    const char *label_name;   /* borrowed; another name for it; NULL: none */
    tally_column_names index; /* of name; owned */
} tally_dialect;

/* Looks at the first window of s.  Where the text leaves it open, TALLY_FORMAT with the
 * option that settles it; f must be closed also then. */
tally_status tally_dialect_detect(tally_dialect *f, const tally_stream *s,
                                  const tally_dialect_options *options);

/* f <- that of so many columns of numbers without names. */
tally_status tally_dialect_numeric(tally_dialect *f, size_t columns);

void tally_dialect_close(tally_dialect *f);

#endif
