/* csv_summary.h — a one-line summary of a table. */

#ifndef TALLY_DATA_TABULAR_CSV_CSV_SUMMARY_H
#define TALLY_DATA_TABULAR_CSV_CSV_SUMMARY_H

#include "data/tabular/csv/csv_parse.h"

/* text <- the rows, classes, features and what was dropped.  kept: the rows in use. */
void tally_csv_describe_table(char *text, size_t most, const tally_schema *schema,
                              const tally_csv_account *account, size_t kept);

#endif
