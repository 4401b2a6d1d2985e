/* similar_labels.h — labels that differ only in case, width or trailing punctuation. */

#ifndef TALLY_DATA_TABULAR_CSV_SIMILAR_LABELS_H
#define TALLY_DATA_TABULAR_CSV_SIMILAR_LABELS_H

#include "data/tabular/frame.h"

/* The choices of the option `alike`. */
#define TALLY_SIMILAR_CHOICES "auto|one|apart"

enum { TALLY_SIMILAR_AUTO, TALLY_SIMILAR_MERGE, TALLY_SIMILAR_KEEP };

/* Merges such labels under the more common spelling, or keeps them.  auto: if one is
 * rare compared with the other, returns TALLY_FORMAT and names both. */
tally_status tally_similar_labels_resolve(tally_labels *classes, const tally_frame *f,
                                          int alike, const char *file);

#endif
