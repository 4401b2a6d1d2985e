/* association.h — tests of how the label depends on a column.
 *
 * Their input is a column of a sample of rows, with NAN for a missing value. */

#ifndef TALLY_DATA_TABULAR_FEATURES_ASSOCIATION_H
#define TALLY_DATA_TABULAR_FEATURES_ASSOCIATION_H

#include "base/allocation.h"

#include <stdint.h>

typedef struct tally_value_group {
    double value, rows;
    double sum;    /* of the target that is being tested */
    uint32_t slot; /* in the hash table */
} tally_value_group;

/* The rows of a column, grouped by their value. */
typedef struct tally_value_groups {
    size_t rows, values;      /* with and without the missing ones */
    size_t count;             /* of distinct values */
    tally_value_group *group; /* by rising value */
    uint32_t *slot;           /* by row; that of a missing value is `slots` */
    uint32_t *table;          /* by slot: the group + 1, or 0 */
    size_t slots;
    tally_value_group *pool; /* a workspace */
} tally_value_groups;

/* Allocates the groups for columns of so many rows.  Returns TALLY_MEMORY. */
tally_status tally_value_groups_open(tally_value_groups *g, size_t rows,
                                     tally_arena *memory);
void tally_value_groups_find(tally_value_groups *g, const double *x);

enum { TALLY_TESTED_CLASSES = 16 };

/* The label as a number, or as the indicators of its most frequent classes. */
typedef struct tally_targets {
    const double *y;
    bool has_classes;
    size_t count;
    double class[TALLY_TESTED_CLASSES];
    /* fit: rows × count: what other columns explain, which is subtracted; or NULL. */
    double *fit;
} tally_targets;

/* classes: the groups of y; NULL for a regression. */
tally_targets tally_targets_of(const double *y, const tally_value_groups *classes);

/* By how many standard deviations the groups differ more in a target than by chance. */
double tally_association_effect(const tally_value_groups *g, const tally_targets *t);

/* Adds the effects of the groups to t->fit. */
void tally_association_fit(const tally_value_groups *g, const tally_targets *t);

/* Whether the groups differ in a way that no simple function of their value explains. */
bool tally_association_is_categorical(const tally_value_groups *g,
                                      const tally_targets *t, size_t columns);

/* The share of the variance of x that the classes explain: positive if its mean rises or falls with the
 * number of the class, negative if it jumps between neighbors, and otherwise 0.  Imputes x. */
double tally_association_order(const tally_value_groups *classes, double *x,
                               size_t columns);

#endif
