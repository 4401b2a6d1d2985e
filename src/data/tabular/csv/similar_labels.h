/* similar_labels.h — classes that differ in letter case, width or a last mark alone. */

#ifndef TALLY_DATA_TABULAR_CSV_SIMILAR_LABELS_H
#define TALLY_DATA_TABULAR_CSV_SIMILAR_LABELS_H

#include "data/tabular/frame.h"

/* The words of the option `alike`. */
#define TALLY_SIMILAR_CHOICES "auto|one|apart"

enum { TALLY_SIMILAR_AUTO, TALLY_SIMILAR_MERGE, TALLY_SIMILAR_KEEP };

/* Makes them one, under the commoner spelling, or leaves them as they are.  auto: where
 * one is rare beside the other it is a slip, and TALLY_FORMAT names both. */
tally_status tally_similar_labels_resolve(tally_labels *classes, const tally_frame *f,
                                          int alike, const char *file);

#endif
