/* sparse_scale.h — the scaling of sparse features, from their training rows. */

#ifndef TALLY_DATA_TABULAR_SPARSE_SCALE_H
#define TALLY_DATA_TABULAR_SPARSE_SCALE_H

#include "data/tabular/sparse_schema.h"
#include "data/tabular/sparse_split.h"

/* Fills schema->scale, for a tally_table_scale other than none.  Collective. */
tally_status tally_sparse_scale_learn(tally_sparse_schema *schema,
                                      const tally_sparse_split *train, int scale);

#endif
