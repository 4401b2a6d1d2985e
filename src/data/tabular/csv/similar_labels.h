/* similar_labels.h — labels that differ only in case, width or trailing punctuation. */

#ifndef TALLY_DATA_TABULAR_CSV_SIMILAR_LABELS_H
#define TALLY_DATA_TABULAR_CSV_SIMILAR_LABELS_H

#include "data/tabular/frame.h"

/* The choices of the option `alike`. */
#define TALLY_SIMILAR_CHOICES "auto|one|apart"

enum { TALLY_SIMILAR_AUTO, TALLY_SIMILAR_MERGE, TALLY_SIMILAR_KEEP };

/* Merges such categories of column c, at `place` in the rows of f, under their most common
 * spelling, and describes the last merge in c->why.  auto merges only a rare spelling, and
 * for the label returns TALLY_FORMAT instead. */
tally_status tally_similar_labels_resolve(tally_column *c, tally_frame *f, size_t place,
                                          int alike, const char *file);

#endif
