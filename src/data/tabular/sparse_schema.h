/* sparse_schema.h — the features, classes and scaling of sparse data, to and from
 * JSON. */

#ifndef TALLY_DATA_TABULAR_SPARSE_SCHEMA_H
#define TALLY_DATA_TABULAR_SPARSE_SCHEMA_H

#include "data/schema.h"

/* Above this many features, scaling is off by default and is not saved in the
 * schema. */
enum { TALLY_SPARSE_SCALED = 65536 };

/* x becomes (x - from) / by, per feature; NULL: no scaling. */
typedef struct tally_sparse_scale {
    double *from, *by; /* owned */
    bool *asinh;       /* owned: the result becomes its inverse hyperbolic sine */
} tally_sparse_scale;

/* Allocates zeroed arrays for n features, which tally_sparse_schema_close frees. */
tally_status tally_sparse_scale_open(tally_sparse_scale *s, size_t n);

typedef struct tally_sparse_schema {
    size_t features;
    bool zero_based;
    tally_column target;
    tally_sparse_scale scale;
} tally_sparse_schema;

/* The caller frees the text; NULL if out of memory or if it would be too long. */
char *tally_sparse_print(const tally_sparse_schema *s);

/* s starts zeroed, and is closed also after a failure.  Returns TALLY_FORMAT or TALLY_MEMORY. */
tally_status tally_sparse_parse(tally_sparse_schema *s, const char *text);

void tally_sparse_schema_close(tally_sparse_schema *s);

#endif
