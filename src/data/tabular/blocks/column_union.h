/* column_union.h — the names of the columns of all parts of a table. */

#ifndef TALLY_DATA_TABULAR_BLOCKS_COLUMN_UNION_H
#define TALLY_DATA_TABULAR_BLOCKS_COLUMN_UNION_H

#include "data/units/input.h"

/* *names <- a new array, which starts with the names of the widest part or object.
 * Delimited text without a header or without the label of q adds none, and an unreadable one is left to the
 * reader of its rows.  Returns TALLY_FORMAT for a part with unrelated columns.  The object `typed`, which may be NULL, gets for each name the path of
 * the first Parquet or Arrow part of this host that has it.  Collective. */
tally_status tally_column_union_find(const tally_input *in, tally_row_request q,
                                     uint64_t settings, json_t **names, json_t *typed);

#endif
