/* sequential.h — prepares a table in one pass over all its files, on one thread. */

#ifndef TALLY_DATA_TABULAR_BLOCKS_SEQUENTIAL_H
#define TALLY_DATA_TABULAR_BLOCKS_SEQUENTIAL_H

#include "data/tabular/blocks/dense_table.h"

/* Sets the schema and the splits of t, and the schema, hash and note of s.  Collective. */
tally_status tally_table_open_sequential(tally_dense_table *t, tally_source *s);

#endif
