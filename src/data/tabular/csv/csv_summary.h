/* csv_summary.h — what was understood of a table, in a sentence. */

#ifndef TALLY_DATA_TABULAR_CSV_CSV_SUMMARY_H
#define TALLY_DATA_TABULAR_CSV_CSV_SUMMARY_H

#include "data/tabular/csv/csv_parse.h"

/* text <- rows, classes and features, and what was left out; kept: rows that are not.
 */
void tally_csv_describe_table(char *text, size_t most, const tally_schema *schema,
                              const tally_csv_account *account, size_t kept);

#endif
