/* sparse_sample.h — evenly spaced training rows of narrow LIBSVM data, for the quantiles of its features. */

#ifndef TALLY_DATA_TABULAR_SPARSE_SAMPLE_H
#define TALLY_DATA_TABULAR_SPARSE_SAMPLE_H

#include "data/tabular/sparse_split.h"

typedef struct tally_sparse_sample {
    size_t rows;
    double *columns; /* owned: `rows` values for each index, and then the labels */
    double
        *products; /* owned: for each index, the sum of value x label over all rows */
} tally_sparse_sample;

/* Collective.  The caller closes the sample, after a failure too. */
tally_status tally_sparse_sample_draw(tally_sparse_sample *s,
                                      const tally_sparse_split *train);
void tally_sparse_sample_close(tally_sparse_sample *s);

#endif
