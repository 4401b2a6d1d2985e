/* identifiers.h — recognizes numeric columns that identify rows or things. */

#ifndef TALLY_DATA_TABULAR_CSV_IDENTIFIERS_H
#define TALLY_DATA_TABULAR_CSV_IDENTIFIERS_H

#include "data/tabular/csv/dialect.h"

/* Why column k is no feature, whatever its later rows are; NULL if it may be one. */
const char *tally_index_reason(const tally_dialect *f, size_t k);

/* Why column k of so many is no feature, by the profile of all its numbers.  name is NULL
 * without a header. */
const char *tally_identifier_reason(const char *name, size_t k, size_t columns,
                                    const tally_profile *p);

/* Whether a name such as store_id or zip says that its integers are no quantities. */
bool tally_name_is_of_codes(const char *name);

#endif
