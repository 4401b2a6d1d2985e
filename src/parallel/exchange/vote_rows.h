/* vote_rows.h — the vote on the used rows of an embedding table. */

#ifndef TALLY_PARALLEL_EXCHANGE_VOTE_ROWS_H
#define TALLY_PARALLEL_EXCHANGE_VOTE_ROWS_H

#include "tally/exchange.h"

#include "parallel/rows/used_rows.h"

/* Starts as {0}. */
typedef struct vote_rows {
    used_rows rows; /* rows.length: the first so many coordinates, in whole words */
    size_t buckets, started; /* that hold some of them */
} vote_rows;

/* Does nothing unless the first tensor of x is an embedding.  Takes the number 0 of x's channel.
 * Local. */
tally_status vote_rows_open(vote_rows *t, tally_exchange *x, const tally_sizes *weights,
                            bool wants_hosts);

/* For each bucket of x.  The rows leave with the last of theirs.  Collective. */
tally_status vote_rows_start(vote_rows *t, size_t k, tally_real *values);

/* Writes the result on the table, once in a step.  live: set where it has a sign. */
tally_status vote_rows_finish(vote_rows *t, size_t k, uint64_t *bits, uint64_t *live);

#endif
