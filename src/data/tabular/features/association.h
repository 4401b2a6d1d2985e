/* association.h — whether groups of rows differ in their labels by more than chance. */

#ifndef TALLY_DATA_TABULAR_FEATURES_ASSOCIATION_H
#define TALLY_DATA_TABULAR_FEATURES_ASSOCIATION_H

#include "data/tabular/frame.h"

/* A row is in group (value at place - origin) / unit, rounded down, if there is such a group. */
typedef struct tally_grouping {
    size_t place, groups;
    double origin, unit;
} tally_grouping;

/* *is_noise <- whether the table is so small that a feature per group would overfit, and shows no
 * difference between them.  Returns TALLY_MEMORY. */
tally_status tally_grouping_is_noise(const tally_frame *f, const tally_schema *schema,
                                     tally_grouping by, bool *is_noise);

#endif
