/* csv_columns.h — infers the column types of a CSV file and maps cells to features. */

#ifndef TALLY_DATA_TABULAR_CSV_CSV_COLUMNS_H
#define TALLY_DATA_TABULAR_CSV_CSV_COLUMNS_H

#include "data/rows/rows.h"
#include "data/tabular/frame.h"

/* Where a cell of a record goes. */
typedef struct tally_csv_slot {
    size_t cell;      /* in the record */
    size_t place;     /* in a row of the frame */
    size_t column;    /* in the schema; schema->count: the label */
    tally_column *to; /* that column, or the label */
} tally_csv_slot;

enum { TALLY_EMBED_AUTO, TALLY_EMBED_TRUE, TALLY_EMBED_FALSE };

enum { TALLY_FILL_AUTO, TALLY_FILL_TRUE, TALLY_FILL_FALSE };

enum { TALLY_DEFAULT_CLASSES = 1000 }; /* of classes_most */

/* Whether most values of a column are not numbers, or it has a few levels with a word among them. */
bool tally_csv_is_text(size_t values, size_t words, size_t distinct);

/* Whether the column is one of durations instead.  It is not if all of them may be ratios. */
bool tally_csv_has_durations(size_t values, size_t durations, size_t ratios,
                             size_t distinct);

/* Whether columns with more than words_most categories are kept. */
bool tally_csv_embeds(const tally_csv *o);

/* *found <- the column that an option names, or numbers from 1.  An error lists the columns. */
tally_status tally_csv_find_column(const tally_dialect *f, const char *name,
                                   size_t *found);

/* Infers schema from the start of a training file; set schema->exact first.  Returns
 * TALLY_OPTION if an option names an unknown column, TALLY_FORMAT or TALLY_MEMORY. */
tally_status tally_csv_describe(tally_schema *schema, const tally_csv *o,
                                const tally_dialect *dialect);

/* Puts the columns of a schema that has just been described into the order of `names`, which may be NULL.
 * Any other column keeps its place. */
tally_status tally_csv_reorder(tally_schema *schema, const tally_dialect *dialect,
                               const json_t *names);

/* An empty set of categories or classes, with the limit of the options. */
tally_labels tally_csv_categories(const tally_csv *o, bool is_label);

/* "; ..." with the model to use, if a column has more than so many blanks per value; else "". */
const char *tally_csv_text_advice(const tally_dialect *f, double blanks);

/* Adds the columns of the schema that an open file lacks, if they may be missing there: in JSON, and in one
 * of several parts.  Returns TALLY_FORMAT for a file that is no part of this table. */
tally_status tally_csv_add_absent(tally_row_reader *file, const tally_schema *schema,
                                  bool labelled, bool has_parts);

/* slot[0..*count) <- the cells to read from a file.  Columns match by name, or by
 * position if a file has no header.  slot has schema->count + 1 entries.  TALLY_FORMAT
 * names a missing column. */
tally_status tally_csv_match(tally_csv_slot *slot, size_t *count,
                             const tally_dialect *dialect, tally_schema *schema,
                             const tally_frame *f, bool labelled);

#endif
