/* used_rows.h — the sum of a dense matrix over ranks, which sends only its nonzero rows. */

#ifndef TALLY_PARALLEL_ROWS_USED_ROWS_H
#define TALLY_PARALLEL_ROWS_USED_ROWS_H

#include "tally/ledger.h"

#include "parallel/rows/reduce.h"

/* Starts as {0}. */
typedef struct used_rows {
    row_reduce *reduce;
    tally_row_set set;
    size_t length; /* in values; the last row may be incomplete */
    tally_real *matrix;
    bool has_signs, skips_host_sum;
} used_rows;

/* Local. */
tally_status used_rows_open(used_rows *u, tally_comm *c, row_reduce_options options,
                            size_t length);
void used_rows_close(used_rows *u);

/* The sum, or with options.votes the majority of the signs, replaces the matrix.  Collective. */
tally_status used_rows_start(used_rows *u, tally_real *matrix);
tally_status used_rows_finish(used_rows *u);

/* An upper bound: the messages if all rows are used.  The matrix starts the flat vector. */
void used_rows_bill(const used_rows *u, tally_bill *bill);

#endif
