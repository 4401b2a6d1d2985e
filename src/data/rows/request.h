/* request.h — what the caller of the row reader knows about a file. */

#ifndef TALLY_DATA_ROWS_REQUEST_H
#define TALLY_DATA_ROWS_REQUEST_H

#include "data/io/decoder.h"
#include "data/schema.h"

/* The choices of the options; auto comes first and means detection. */
#define TALLY_SEPARATORS "auto|comma|semicolon|tab|space|bar|none"
#define TALLY_HEADERS    "auto|true|false"

enum { TALLY_HEADER_AUTO, TALLY_HEADER_TRUE, TALLY_HEADER_FALSE };

typedef enum tally_row_content {
    TALLY_ROWS_TABLE,
    TALLY_ROWS_LIST, /* records of any width, including the header of delimited text */
    TALLY_ROWS_TEXTS,
    TALLY_ROWS_EXAMPLES /* texts with their blanks; objects are not split into cells */
} tally_row_content;

/* Pointers are borrowed, and may be NULL. */
typedef struct tally_row_request {
    tally_row_content content;
    tally_encoding encoding;
    int header, separator, quotes; /* the options */
    tally_notation notation;
    const char *label, *text;    /* a column's name or number */
    const tally_schema *trained; /* read only while the file is opened */
    bool may_be_one_column;      /* of texts */
    bool keeps_types; /* of the columns of a table; otherwise they are read as text */
    bool skips_cells; /* of Parquet and Arrow, whose columns the caller reads instead */
    const char *partitions; /* of the file's list; without effect if `trained` is set */
    const char *extra_partitions; /* the same, but also if the model lacks them */
    const char *column_lists[3]; /* further options that name columns, such as "id+7" */
    size_t first_group,
        groups; /* to read of a Parquet or Arrow file; 0 groups: the rest */
} tally_row_request;

#endif
