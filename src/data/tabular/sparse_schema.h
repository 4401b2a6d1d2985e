/* sparse_schema.h — what the features and classes of sparse rows mean, as JSON and
 * back.
 */

#ifndef TALLY_DATA_TABULAR_SPARSE_SCHEMA_H
#define TALLY_DATA_TABULAR_SPARSE_SCHEMA_H

#include "data/tabular/labels.h"

/* More features are not scaled unless asked for, and then not kept. */
enum { TALLY_SPARSE_SCALED = 65536 };

/* x becomes (x - from) / by, of each feature; NULL: x. */
typedef struct tally_sparse_scale {
    double *from, *by; /* owned */
} tally_sparse_scale;

/* Owned by the caller; NULL without memory, or when it would be too long. */
char *tally_sparse_print(size_t features, const tally_labels *classes,
                         const tally_sparse_scale *scale);

/* Fills all three, which are zeroed before and closed by the caller also after a
 * failure.  Returns TALLY_FORMAT or TALLY_MEMORY. */
tally_status tally_sparse_parse(const char *text, size_t *features,
                                tally_labels *classes, tally_sparse_scale *scale);

#endif
