/* shares.h — divides work among workers of unequal speed.
 *
 * Speeds are positive, and only their ratios matter.  Equal arguments give equal results on
 * all ranks. */

#ifndef TALLY_BASE_SHARES_SHARES_H
#define TALLY_BASE_SHARES_SHARES_H

#include "tally/status.h"

#include <stddef.h>
#include <stdint.h>

/* The length of a list of positive numbers such as "1x1x2.5"; 0 if the text is none.
 * values: receives them, unless it is NULL. */
size_t tally_shares_parse(const char *text, double *values);

/* Items of equal cost, such as samples.  The bounds must allow the total. */
typedef struct tally_items {
    uint64_t total;
    size_t workers;
    uint64_t min;        /* of any worker */
    const uint64_t *max; /* of each; NULL: no limit */
} tally_items;

/* counts[r] <- the items of worker r, so that the last worker finishes as early as possible. */
void tally_shares_divide(const tally_items *items, const double *speeds,
                         uint64_t *counts);

/* Cuts a chain of blocks into at most as many stages, none empty, so that the slowest stage is as
 * fast as possible.
 *
 * sums     [i]: the cost of the blocks before i, for i <= blocks
 * speeds   of each stage; NULL: equal
 * first    [s] <- the first block of stage s, and [stages] <- blocks
 *
 * Returns TALLY_MEMORY. */
tally_status tally_shares_cut(const double *sums, size_t blocks, const double *speeds,
                              size_t stages, size_t *first);

#endif
