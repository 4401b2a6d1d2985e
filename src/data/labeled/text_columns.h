/* text_columns.h — finds the texts and the label among the columns of a table. */

#ifndef TALLY_DATA_LABELED_TEXT_COLUMNS_H
#define TALLY_DATA_LABELED_TEXT_COLUMNS_H

#include "data/labeled/text_schema.h"
#include "data/units/input.h"

/* The options of the source labeled_text. */
typedef struct tally_labeled_text {
    char *train, *test, *validation, *text, *label, *target, *tokenizer;
    char *words, *missing, *encoding, *test_encoding, *validation_encoding;
    uint64_t length, classes_most;
    int header, separator, quotes, alike;
    bool default_missing;
} tally_labeled_text;

/* tally_row_reader_open for a file that may have the columns of a schema.  The encoding is that of r. */
tally_status tally_text_rows_open(tally_row_reader *r, const char *path,
                                  const tally_labeled_text *o, tally_text_schema *known,
                                  bool needs_labels);

/* Opens a reader for a range of rows, as tally_range_open_rows does. */
tally_status tally_text_range_open(tally_row_reader *r, const char *path,
                                   const tally_file_range *range,
                                   const tally_labeled_text *o,
                                   tally_text_schema *known, bool needs_labels,
                                   bool *has_rows);

/* Classes that are still to be learned. */
static inline tally_labels tally_text_classes_empty(const tally_labeled_text *o)
{
    return (tally_labels){.most = (size_t)o->classes_most,
                          .words = true,
                          .reals = o->words != NULL,
                          .as_typed = true};
}

/* at <- the columns of the texts, and of the label if it is needed.  A schema without texts
 * learns them from this table.  Returns TALLY_OPTION or TALLY_FORMAT. */
tally_status tally_text_columns_find(size_t at[3], const tally_dialect *t,
                                     const tally_labeled_text *o,
                                     tally_text_schema *schema, bool needs_labels);

/* Appends "text from column review; label from column 2; not used: id". */
void tally_text_columns_describe(const size_t at[3], const tally_dialect *t,
                                 size_t texts, char *text, size_t capacity);

/* Makes these columns those of the schema. */
void tally_text_columns_record(tally_text_schema *s, const size_t at[3], size_t texts,
                               const tally_dialect *t);

#endif
