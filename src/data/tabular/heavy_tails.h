/* heavy_tails.h — scales a column whose outliers would flatten all its other values. */

#ifndef TALLY_DATA_TABULAR_HEAVY_TAILS_H
#define TALLY_DATA_TABULAR_HEAVY_TAILS_H

#include "tally/layout.h"

#include "data/schema.h"

/* Value r of a column is base + x[r stride], or NAN if it is missing. */
typedef struct tally_column_values {
    const tally_real *x;
    const tally_real *target; /* with the same stride; NULL: classification */
    size_t count, stride;
    double base;
    double reach; /* the largest distance from the mean */
    double target_mean;
} tally_column_values;

/* Replaces the standardization that c has by asinh, if that is needed. */
void tally_heavy_tails_fit(tally_column *c, const tally_column_values *v);

/* Its steps, for a column that is not in memory.  The spread is 0 if the standardization will do. */
bool tally_heavy_tails_possible(const tally_column *c, double reach, size_t count);
double tally_heavy_tails_spread(const tally_column *c, double q10, double q90);
void tally_heavy_tails_use(tally_column *c, double median, double spread);

#endif
