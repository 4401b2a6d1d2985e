/* label_checks.h — the checks of labels and categories, in tables, texts and images. */

#ifndef TALLY_DATA_TABULAR_LABEL_CHECKS_H
#define TALLY_DATA_TABULAR_LABEL_CHECKS_H

#include "data/rows/rows.h"

/* The choices of the option `alike`. */
#define TALLY_SIMILAR_CHOICES "auto|one|apart"
#define TALLY_SIMILAR_HELP                                                             \
    "labels that differ only in case or trailing punctuation; one: merge; apart: keep, also lists of classes; auto: a rare one is refused"

enum { TALLY_SIMILAR_AUTO, TALLY_SIMILAR_MERGE, TALLY_SIMILAR_KEEP };

/* Whether a cell of a column has no category.  None, -, -- and . are categories, as is NA among
 * abbreviations such as EU.  trained, unless NULL, has the markers that are. */
bool tally_label_is_missing(const tally_cell *c, const tally_dialect *d, size_t column,
                            const tally_labels *trained);

/* Reads on, and returns whether each label is missing, or -1 where that is no class. */
bool tally_labels_are_hidden(tally_row_reader *r, size_t column,
                             const tally_labels *classes);

/* Returns TALLY_OPTION if the name of the label, which may be NULL, lists several columns. */
tally_status tally_label_check_column(const tally_dialect *d, const char *name);

/* Merges the sorted categories of c that differ only in case, width or trailing punctuation under
 * their most common spelling, and describes the last merge in c->why.  auto merges only a rare one.
 *
 * label_file  NULL, or the file whose label c is: then a rare spelling, and a list of classes,
 *             are TALLY_FORMAT
 * order       <- the new number of each category */
tally_status tally_labels_check(tally_column *c, int alike, const char *label_file,
                                int32_t *order);

#endif
