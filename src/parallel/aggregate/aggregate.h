/* aggregate.h — the tables of the built-in aggregates, one a file, and what several of
 * them do with rows. */

#ifndef TALLY_AGGREGATE_AGGREGATE_H
#define TALLY_AGGREGATE_AGGREGATE_H

#include "tally/aggregate.h"

#include <math.h>

#define AGGREGATE(name) extern const tally_aggregate_ops tally_aggregate_##name;
#include "parallel/aggregate/list.def"
#undef AGGREGATE

/* tally_rows.sum for a caller that has all coordinates: there is nothing to add. */
tally_status tally_rows_unsharded(void *context, double *v, size_t m);

/* tally_aggregate_ops.sums for those that call tally_rows_distances once. */
tally_sums tally_rows_pairs(const tally_aggregate *a);

/* A statistic of n ascending values, which lie TALLY_BLOCK apart. */
typedef tally_real tally_column_statistic(const void *options, const tally_real *column,
                                          size_t n);

/* result[i] <- the statistic of the rows' values at i. */
void tally_rows_reduce_sorted(tally_aggregate *a, const tally_rows *rows,
                              tally_column_statistic *statistic, const void *options,
                              tally_real *result);

/* The rows of a sorted column, with n values, that are finite. */
static inline tally_span tally_rows_finite(const tally_real *column, size_t n)
{
    tally_span finite = {0, n};

    while (finite.count > 0 && isinf(column[finite.first * TALLY_BLOCK]))
        finite.first++, finite.count--;
    while (finite.count > 0 &&
           isinf(column[(finite.first + finite.count - 1) * TALLY_BLOCK]))
        finite.count--;
    return finite;
}

/* d[i * n + j] <- |row i - row j|^2 over all shards, infinite when either is.
 * Collective. */
tally_status tally_rows_distances(const tally_rows *rows, double *d);

/* norm[i] <- |row i - centre| over all shards; centre: rows->count values.  Infinite
 * for an infinite row.  Collective. */
tally_status tally_rows_norms(const tally_rows *rows, const tally_real *centre,
                              double *norm);

/* result <- sum of weight[i] row i; rows of weight 0 are not looked at. */
void tally_rows_mix(const tally_rows *rows, const double *weight, tally_real *result);

/* score[i] <- the sum of the n_alive - f - 2 (at least one) least d[i * n + j] to other
 * rows that are alive (alive NULL: all are); infinite for rows that are not.  room: n
 * doubles. */
void tally_krum_scores(const double *d, const bool *alive, size_t n, size_t f,
                       double *score, double *room);

/* The least score; the first of equals. */
size_t tally_krum_best(const double *score, size_t n);

#endif
