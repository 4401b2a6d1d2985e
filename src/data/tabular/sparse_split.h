/* sparse_split.h — parses the LIBSVM files of one split into the block store.
 *
 * Blocks hold indices, values and labels as they are written, so they serve any schema. */

#ifndef TALLY_DATA_TABULAR_SPARSE_SPLIT_H
#define TALLY_DATA_TABULAR_SPARSE_SPLIT_H

#include "data/tabular/labels.h"
#include "data/tabular/sparse_schema.h"
#include "data/units/input.h"
#include "data/units/moments.h"

typedef struct tally_sparse_counts {
    uint64_t rows, entries, hash;
    uint64_t indices;           /* the largest + 1 */
    uint64_t zeros;             /* rows with index 0 */
    uint64_t fractions;         /* rows whose label is no integer */
    tally_mean_variance target; /* of this host */
} tally_sparse_counts;

/* Set the first group in a zeroed struct, which then does not move. */
typedef struct tally_sparse_split {
    tally_input input;  /* open */
    tally_passage text; /* of standard input */
    tally_encoding encoding;
    size_t max_classes; /* 0: labels are ignored */

    tally_sparse_counts counts;
} tally_sparse_split;

/* Collective.  Returns TALLY_FORMAT with the place, TALLY_FILE or TALLY_MEMORY. */
tally_status tally_sparse_split_prepare(tally_sparse_split *p);

/* Takes each distinct label, as tally_labels_take does.  Collective. */
tally_status tally_sparse_split_classes(const tally_sparse_split *p,
                                        tally_labels *classes);

/* Continues *hash with the text of each file. */
tally_status tally_sparse_split_hash_text(const tally_sparse_split *p, uint64_t *hash);

/* sparse_scale.c: fills schema->scale, for a tally_table_scale other than none.  Collective. */
tally_status tally_sparse_scale_learn(tally_sparse_schema *schema,
                                      const tally_sparse_split *train, int scale);

#endif
