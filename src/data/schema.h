/* schema.h — what the columns and classes of a table mean, learned from one file and
 * kept for all others. */

#ifndef TALLY_DATA_SCHEMA_H
#define TALLY_DATA_SCHEMA_H

#include "data/tabular/csv/cells.h"
#include "data/tabular/labels.h"

typedef enum tally_column_kind {
    TALLY_IGNORED,
    TALLY_NUMBER,  /* one feature */
    TALLY_CATEGORY /* a feature for each of its words, 1 or 0 */
} tally_column_kind;

typedef struct tally_column {
    char *name; /* owned; "": it has none */
    tally_column_kind kind;
    char why[48];       /* it is ignored */
    double from, by;    /* a number x becomes (x - from) / by */
    double empty;       /* what a cell without a value becomes, before that */
    tally_labels words; /* owned; of a category */
} tally_column;

typedef struct tally_schema {
    size_t count;
    tally_column *column; /* owned; in the order of the training file */
    bool named;           /* by a line of the file; else columns are told by position */
    bool exact;           /* cells mean what they say, blanks and NA too */
    bool fills;   /* a row that lacks a value is completed; else it is left out */
    size_t label; /* the position of the label's column; it is ignored there */
    tally_column target; /* what it is: TALLY_CATEGORY: its words are the classes */
} tally_schema;

/* Features of a sample. */
size_t tally_schema_features(const tally_schema *schema);

/* 1 when a number is predicted. */
size_t tally_schema_classes(const tally_schema *schema);

/* As JSON, owned by the caller; NULL without memory, or where a word is no UTF-8. */
char *tally_schema_print(const tally_schema *schema);

/* schema <- what such a text says; it must be closed also after a failure.  Returns
 * TALLY_FORMAT or TALLY_MEMORY. */
tally_status tally_schema_parse(tally_schema *schema, const char *text);

void tally_schema_close(tally_schema *schema);

#endif
