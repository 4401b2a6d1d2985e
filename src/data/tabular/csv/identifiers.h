/* identifiers.h — recognizes numeric columns that identify rows or things. */

#ifndef TALLY_DATA_TABULAR_CSV_IDENTIFIERS_H
#define TALLY_DATA_TABULAR_CSV_IDENTIFIERS_H

#include "data/tabular/csv/dialect.h"

/* Why column k is no feature; NULL if it may be one. */
const char *tally_identifier_reason(const tally_dialect *f, size_t k);

/* Whether its numbers stand for categories: store ids, postal codes. */
bool tally_identifier_is_code(const tally_dialect *f, size_t k);

/* Whether a column such as user_id may repeat its values after the first rows, so that only counts over
 * the whole table can tell if it identifies rows. */
bool tally_identifier_may_recur(const tally_dialect *f, size_t k);

#endif
