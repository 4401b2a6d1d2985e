/* extents.h — which samples of a source lie in which block, for the sample order and for
 * reading ahead. */

#ifndef TALLY_DATA_BLOCKS_EXTENTS_H
#define TALLY_DATA_BLOCKS_EXTENTS_H

#include "tally/source.h"

#include "data/blocks/store.h"

/* Consecutive samples of a split, as `fetch` numbers them. */
typedef struct tally_block_extent {
    uint64_t first, rows, bytes;
    int lane, host; /* as in tally_unit_info */
    tally_block_store *store;
    size_t block;
} tally_block_extent;

/* For a source's `open`: appends the blocks of a store to a split.  samples: how many
 * start in each block, where 0 leaves it out; NULL: its rows.  The entries last until the
 * store is closed. */
tally_status tally_source_add_extents(const tally_source *s, tally_split split,
                                      tally_block_store *store,
                                      const uint64_t *samples);

/* The same for the blocks that start within these rows, since a store may also hold other splits. */
tally_status tally_source_add_row_extents(const tally_source *s, tally_split split,
                                          tally_block_store *store, uint64_t first,
                                          uint64_t rows);

/* The extents of a split, in order; NULL and 0 for a source without a store.  Takes a lock,
 * so keep the result.  A source is recognized by s->options, which its copies share. */
const tally_block_extent *tally_source_extents(const tally_source *s, tally_split split,
                                               size_t *count);

/* Removes the extents of a store that is being closed. */
void tally_extents_forget(const tally_block_store *store);

#endif
