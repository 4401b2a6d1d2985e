/* csv_summary.h — a one-line summary of a table. */

#ifndef TALLY_DATA_TABULAR_CSV_CSV_SUMMARY_H
#define TALLY_DATA_TABULAR_CSV_CSV_SUMMARY_H

#include "tally/source.h"

#include "data/tabular/csv/values.h"

/* to <- the rows, classes and features, and all that was dropped, skipped or imputed. */
void tally_csv_describe_table(char *to, size_t most, const tally_csv_values *v);

/* to <- how many rows were kept, and the columns for which others were dropped. */
void tally_csv_describe_rows(char *to, size_t most, const tally_csv_values *v);

/* to <- only what was dropped or imputed, each part after "; "; "" if nothing was. */
void tally_csv_describe_losses(char *to, size_t most, const tally_csv_values *v);

/* Appends to a summary what became of a split, unless all of it is used as it is. */
void tally_csv_describe_split(char *to, size_t most, const tally_csv_values *v,
                              const char *split);

/* Warns of the columns in use that have no value in a split that was read with a known schema. */
void tally_csv_warn_of_empty(tally_source *s, const tally_csv_values *v,
                             const char *split);

enum { TALLY_CLOCK_WARNING_MAX = 256 };

/* to <- a warning about the first column whose times cannot be converted to the time zone of training,
 * or "". */
void tally_csv_describe_clocks(char to[TALLY_CLOCK_WARNING_MAX],
                               const tally_csv_values *v);

/* Adds that warning to the note of s. */
void tally_csv_warn_of_clocks(tally_source *s, const tally_csv_values *v);

#endif
