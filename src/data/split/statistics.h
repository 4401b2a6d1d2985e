/* statistics.h — recognizes the data of an earlier run by the means and deviations in its schema. */

#ifndef TALLY_DATA_SPLIT_STATISTICS_H
#define TALLY_DATA_SPLIT_STATISTICS_H

#include "tally/source.h"

#include <jansson.h>

/* *may_have <- whether the training set may have the rows from which `schema` was computed.  It reads all rows.
 *
 * schema  the earlier one, with which s has been opened
 * growth  the size of the data over that of the earlier data; 0: only an exact match counts */
tally_status tally_statistics_match(const tally_source *s, const json_t *schema,
                                    double growth, bool *may_have);

#endif
