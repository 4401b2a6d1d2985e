/* reduce.h — an all-reduce of row sets: every rank gets the rows that any rank has. */

#ifndef TALLY_PARALLEL_ROWS_REDUCE_H
#define TALLY_PARALLEL_ROWS_REDUCE_H

#include "base/rows/row_set.h"
#include "comm/two_level.h"

typedef struct row_reduce row_reduce;

typedef enum row_hops { ROW_HOPS_AUTO, ROW_ONE_HOP, ROW_TWO_HOPS } row_hops;

/* All zero: none.  Pointers are borrowed. */
typedef struct row_compression {
    const char *codec;
    const void *plugin_owner; /* see parallel/plugin/context.h */
    const char *sum_codec;    /* of the owners' replies; NULL: uncompressed */
    row_hops hops;
    uint64_t seed, warmup; /* steps before `warmup` are not compressed */
    /* The residuals of this rank's rows and of its sums, each as large as the table; or NULL. */
    tally_real *error, *owner_error;
    double decay;     /* of the first */
    bool is_unscaled; /* they are in units of gradients, not of updates */
} row_compression;

typedef struct row_reduce_options {
    tally_channel channel; /* of which it takes the number 0 */
    size_t width;
    /* NULL: rows are summed.  Otherwise the result is the majority of the signs, among the ranks
     * that have a row, with these weights (none: equal).  A zero abstains, and a tie gives 0. */
    const tally_sizes *votes;
    row_compression compression;
    bool wants_host_sums; /* a host compresses or votes on the sum of its ranks */
} row_reduce_options;

/* Close *r also after a failure.  Local. */
tally_status row_reduce_open(row_reduce **r, tally_comm *c, row_reduce_options options);
void row_reduce_close(row_reduce *r);

/* Copies the rows and sends them.  Only compression needs the step and its learning rate.
 * Collective, but does not wait. */
tally_status row_reduce_start(row_reduce *r, const tally_row_set *own, uint64_t step,
                              double rate);

/* *result gets the same rows, order and bits on all ranks; it may be `own`. */
tally_status row_reduce_finish(row_reduce *r, tally_row_set *result);

/* The mean size of a row's values in the messages so far; link: TALLY_NEAR or TALLY_AWAY. */
double row_reduce_row_bytes(const row_reduce *r, int link);

const two_level *row_reduce_levels(const row_reduce *r);

typedef struct row_counts {
    double own, host, all; /* the distinct rows of a rank, of a host, and of all */
    bool has_virtual_ranks;
} row_counts;

tally_status row_reduce_cost(const tally_network *net, const row_reduce_options *o,
                             row_counts rows, tally_transfer *t);

#endif
