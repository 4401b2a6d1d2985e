/* ridge.h — how much regularization a table tolerates, by a ridge regression on it. */

#ifndef TALLY_PLAN_RECIPE_RIDGE_H
#define TALLY_PLAN_RECIPE_RIDGE_H

#include "tally/source.h"

/* Both facts are powers of 2, so that the rounding errors of a CPU do not reach a plan.  0: unknown. */
typedef struct ridge_facts {
    double penalty; /* the largest one, per row, that costs almost no accuracy */
    double noise;   /* an upper bound of the unexplained share of the variance */
} ridge_facts;

/* The facts are unknown for a large table, and after any failure.  Local. */
ridge_facts ridge_facts_of(const tally_source *s, size_t columns);

#endif
