/* text_labels.h — the classes or the regression targets of labeled texts. */

#ifndef TALLY_DATA_LABELED_TEXT_LABELS_H
#define TALLY_DATA_LABELED_TEXT_LABELS_H

#include "data/labeled/text_schema.h"
#include "data/rows/rows.h"

/* Set the schema in a zeroed struct. */
typedef struct tally_text_labels {
    tally_text_schema *schema; /* borrowed */
    json_t *names;        /* owned: of the class indices in the current file, or NULL */
    bool ignores_names;   /* of some file, since the model has none of them */
    tally_strbuf targets; /* double: of a regression */
} tally_text_labels;

/* Starts a file, whose class names may be NULL. */
void tally_text_labels_begin(tally_text_labels *l, json_t *names);

/* *label <- the class of the current row; 0 for a target, which is kept; -1 if it has none.
 * Returns TALLY_FORMAT or TALLY_MEMORY. */
tally_status tally_text_labels_read(tally_text_labels *l, const tally_row_reader *r,
                                    size_t column, int32_t *label);

/* After the training set: checks and numbers the classes, also in label[0..n), each of which
 * stands for so many rows. */
tally_status tally_text_labels_finish(tally_text_labels *l, const char *file, int alike,
                                      int32_t *label, const uint64_t *rows, size_t n);

void tally_text_labels_close(tally_text_labels *l);

#endif
