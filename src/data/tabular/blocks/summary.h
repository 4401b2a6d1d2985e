/* summary.h — the layout of the summary of a table's unit, which holds no path.
 *
 *     summary  = tally_unit_counts, {tally_unit_line of an unusable row}, [its error], {column in use}
 *     column   = tally_column_head, [tally_csv_gaps], {tally_category_count, name},
 *                [tally_category_sketch], [tally_moments]
 *
 * Without a plan, a column ends after its gaps.  A full column has a sketch, and empty names. */

#ifndef TALLY_DATA_TABULAR_BLOCKS_SUMMARY_H
#define TALLY_DATA_TABULAR_BLOCKS_SUMMARY_H

#include "data/tabular/blocks/statistics.h"
#include "data/tabular/csv/values.h"

typedef struct tally_unit_counts {
    uint64_t hash;
    uint64_t rows; /* before any are dropped */
    uint64_t lines, starts_file;
    uint64_t unusable, totals, total_words;
    tally_row_counts skipped;
} tally_unit_counts;

typedef struct tally_unit_line {
    size_t file, line; /* the file counts from the unit's first */
} tally_unit_line;

typedef struct tally_column_head {
    double base;
    uint32_t categories;
    uint32_t word_file; /* that of tally_csv_gaps.place */
    bool has_gaps;
    bool is_full, is_prose; /* it has reached its limit of categories */
    tally_utc_offsets offsets;
    char mark, unit[TALLY_UNIT_MOST];
} tally_column_head;

typedef struct tally_category_count {
    uint64_t rows;
    uint32_t id; /* in the unit's blocks */
    uint32_t hash;
} tally_category_count;

#endif
