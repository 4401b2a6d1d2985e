/* layout.h — numbers the samples of each split block by block, and holds out rows inside the
 * blocks.  A contiguous range of these indices therefore needs few blocks. */

#ifndef TALLY_DATA_ORDER_LAYOUT_H
#define TALLY_DATA_ORDER_LAYOUT_H

#include "data/blocks/extents.h"

/* The samples that a split has in one block, or a slice of them. */
typedef struct order_block {
    tally_block_extent extent;
    uint64_t index, count; /* of the first sample, and how many */
    uint64_t skipped;      /* samples of the block that precede them */
    uint64_t key;          /* of the arrangement of the block's rows */
    bool is_permuted;      /* otherwise they are only rotated */
} order_block;

/* Sorted by host, and then as in data/blocks/lanes.h, or as order_deal leaves it.  No block is
 * empty. */
typedef struct order_split {
    order_block *block;
    size_t blocks;
    uint64_t count, bytes;
} order_split;

typedef struct order_layout {
    order_split of[3];
} order_layout;

/* p gives the sizes of the splits and the seed of the validation set.
 * Close the layout after a failure too. */
tally_status order_layout_open(order_layout *l, const tally_source *s,
                               const tally_sampler *p);
void order_layout_close(order_layout *l);

const order_block *order_block_at(const order_split *split, uint64_t index);

static inline bool order_block_overlaps(const order_block *b, tally_span indices)
{
    return indices.count && b->index < indices.first + indices.count &&
           indices.first < b->index + b->count;
}

/* The source's row for an index within the block. */
uint64_t order_block_row(const order_block *b, uint64_t index);

/* Makes all indices refer to the rows of the block that has this one. */
void order_repeat_block(order_split *split, uint64_t index);

/* The indices that a host can read. */
tally_span order_host_span(const order_split *split, int host);

/* deal.c: rearranges the training set, and the splits that have blocks in common with it.  Each split
 * keeps its rows, and each host its range of indices.  Stored runs depend on the result. */
tally_status order_deal(order_layout *l);

#endif
