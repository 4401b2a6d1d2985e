/* ranges.h — shares a loop over independent items among the threads. */

#ifndef TALLY_KERNELS_VECTOR_RANGES_H
#define TALLY_KERNELS_VECTOR_RANGES_H

#include "tally/status.h"

#include <stddef.h>

/* Processes the items [first, end). */
typedef void tally_range_work(const void *context, size_t first, size_t end);

/* Calls `work` for disjoint ranges that cover [0, count), on as many threads as items of
 * `values` values each are worth, and returns when all are done. */
void tally_share_range(size_t count, size_t values, tally_range_work *work,
                       const void *context);

/* Divides [0, count) among the threads, without work stealing, for work that can fail.  Returns
 * the failure of the lowest range, with its message. */
typedef tally_status tally_range_attempt(const void *context, size_t first, size_t end);
tally_status tally_try_range(size_t count, size_t values, tally_range_attempt *work,
                             const void *context);

/* The number of ranges that these two would make; at least 1. */
size_t tally_range_parts(size_t count, size_t values);

/* For work that has a workspace for each range: calls it for each part < parts. */
typedef void tally_part_work(const void *context, size_t part, size_t first,
                             size_t end);
void tally_share_parts(size_t count, size_t parts, tally_part_work *work,
                       const void *context);

/* A sum over items is taken in blocks, which are then added in order.  Their number depends
 * only on the size, so the bits do not depend on the number of threads. */
enum { TALLY_SUM_BLOCKS_MOST = 64 };

static inline size_t tally_sum_blocks(size_t count, size_t values)
{
    size_t blocks = count * values < 1 << 17 ? 1 : count * values >> 13;

    if (blocks > count) blocks = count;
    if (blocks > TALLY_SUM_BLOCKS_MOST) blocks = TALLY_SUM_BLOCKS_MOST;
    return blocks > 0 ? blocks : 1;
}

#endif
