/* text_table.h — reads a file of any tabular format as rows of strings. */

#ifndef TALLY_DATA_LABELED_TEXT_TABLE_H
#define TALLY_DATA_LABELED_TEXT_TABLE_H

#include "data/jsonl/reader.h"
#include "data/labeled/text_schema.h"

/* The options of the source labeled_text. */
typedef struct tally_labeled_text {
    char *train, *test, *text, *label, *target, *tokenizer, *encoding;
    uint64_t length, classes_most;
    int header, separator;
} tally_labeled_text;

/* Everything is owned, and all strings are UTF-8. */
typedef struct tally_text_table {
    const char *file; /* for error messages */
    size_t columns;
    json_t *names;   /* an array; NULL: the file has no header */
    char separator;  /* 0: the file is no delimited text */
    json_t *preview; /* the first rows, which are still to be read */
    json_t *row;     /* the current one: a string for each column, and then its line */

    char *path;
    tally_record_reader
        reader; /* its stream and records also serve for delimited text */
    bool reads_lines, reads_objects;
    size_t previewed; /* rows that have been read */
} tally_text_table;

/* Reads the header and the preview.  path: "-" is standard input.  A .txt file has one text per
 * line if labels are not needed.  Close t also after a failure.  Returns TALLY_FILE,
 * TALLY_FORMAT, TALLY_OPTION or TALLY_MEMORY. */
tally_status tally_text_table_open(tally_text_table *t, const char *path,
                                   const tally_labeled_text *o,
                                   const tally_text_schema *known, bool needs_labels);

/* t->row <- the next row; NULL after the last. */
tally_status tally_text_table_next(tally_text_table *t);

void tally_text_table_close(tally_text_table *t);

static inline tally_passage tally_text_cell(const json_t *row, size_t column)
{
    const json_t *cell = json_array_get(row, column);

    return (tally_passage){json_is_string(cell) ? json_string_value(cell) : "",
                           json_string_length(cell)};
}

static inline size_t tally_text_line(const tally_text_table *t)
{
    return (size_t)json_integer_value(json_array_get(t->row, t->columns));
}

#endif
