/* reduce.h — an all-reduce of row sets: every rank gets the rows that any rank has. */

#ifndef TALLY_PARALLEL_ROWS_REDUCE_H
#define TALLY_PARALLEL_ROWS_REDUCE_H

#include "base/rows/row_set.h"
#include "comm/collective/cost.h"

typedef struct row_reduce row_reduce;

typedef struct row_reduce_options {
    tally_channel channel; /* of which it takes the number 0 */
    size_t width;
    /* NULL: rows are summed.  Otherwise the result is the majority of the signs, among the ranks
     * that have a row, with these weights (none: equal).  A zero abstains, and a tie gives 0. */
    const tally_sizes *votes;
} row_reduce_options;

/* Close *r also after a failure.  Local. */
tally_status row_reduce_open(row_reduce **r, tally_comm *c, row_reduce_options options);
void row_reduce_close(row_reduce *r);

/* Copies the rows and sends them.  Collective, but does not wait. */
tally_status row_reduce_start(row_reduce *r, const tally_row_set *own);

/* *result gets the same rows, order and bits on all ranks; it may be `own`. */
tally_status row_reduce_finish(row_reduce *r, tally_row_set *result);

/* The values of a row in a message. */
size_t row_reduce_row_bytes(size_t width, bool votes);

/* own, all: the distinct rows of one rank, and of all together. */
tally_transfer row_reduce_cost(const tally_network *net, size_t row_bytes, double own,
                               double all);

#endif
