/* sparse_schema.h — the features, classes and scaling of sparse data, to and from
 * JSON. */

#ifndef TALLY_DATA_TABULAR_SPARSE_SCHEMA_H
#define TALLY_DATA_TABULAR_SPARSE_SCHEMA_H

#include "data/tabular/labels.h"

/* Above this many features, scaling is off by default and is not saved in the
 * schema. */
enum { TALLY_SPARSE_SCALED = 65536 };

/* x becomes (x - from) / by, per feature; NULL: no scaling. */
typedef struct tally_sparse_scale {
    double *from, *by; /* owned */
} tally_sparse_scale;

/* The caller frees the text; NULL if out of memory or if it would be too long. */
char *tally_sparse_print(size_t features, const tally_labels *classes,
                         const tally_sparse_scale *scale);

/* Fills the three outputs.  The caller zeroes them first and releases them also after a
 * failure.  Returns TALLY_FORMAT or TALLY_MEMORY. */
tally_status tally_sparse_parse(const char *text, size_t *features,
                                tally_labels *classes, tally_sparse_scale *scale);

#endif
