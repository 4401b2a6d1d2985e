/* settle.h — the decisions about a table that need all its rows.
 *
 * v has the counts of a whole split, and v->frame->count is the number of rows that are kept. */

#ifndef TALLY_DATA_TABULAR_BLOCKS_SETTLE_H
#define TALLY_DATA_TABULAR_BLOCKS_SETTLE_H

#include "data/tabular/csv/values.h"

/* Each returns TALLY_FORMAT: if no row was read, or too many were unusable; if all were dropped; if
 * rows, features or classes are lacking. */
tally_status tally_settle_check_read(const tally_csv_values *v);
tally_status tally_settle_check_kept(const tally_csv_values *v);
tally_status tally_settle_check_trainable(const tally_csv_values *v);

/* Drops a column that cannot be a feature, and says why; gives buckets to one with many categories.
 * distinct: their number; is_full: they have reached its limit, and that is an estimate. */
void tally_settle_judge(const tally_csv_values *v, size_t column, double distinct,
                        bool is_full);

/* Sorts the categories of c and merges their spellings.  Both arrays are indexed by the id with which a
 * category arrived; order <- its number, or -1 for a rare one.  is_noise: features/association.h. */
tally_status tally_settle_categories(const tally_csv_values *v, tally_column *c,
                                     const uint64_t *rows, bool is_noise,
                                     int32_t *order);

/* Whether missing values are imputed, if so many of the rows have one. */
bool tally_settle_fills(const tally_csv *o, size_t incomplete, size_t rows);

/* All of these and the scaling, for a training set that is in v->frame. */
tally_status tally_settle_frame(const tally_csv_values *v);

#endif
