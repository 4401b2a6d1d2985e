/* propagate.h — the features of a graph's nodes after 0, 1, ..., K hops. */

#ifndef TALLY_DATA_PROPAGATE_H
#define TALLY_DATA_PROPAGATE_H

#include "data/blocks/store.h"
#include "data/graph/csr.h"

/* Set the first five fields of a zeroed struct, which must not move while it is open. */
typedef struct tally_hops {
    const tally_csr *s, *features; /* borrowed */
    const uint32_t *node;          /* borrowed: of each row */
    size_t count, hops;            /* rows, and K */
    tally_real *rows;              /* owned: count × (K + 1) columns, or NULL */
    tally_block_store *store;      /* owned: holds them otherwise */
} tally_hops;

/* y <- S x, both nodes × width; false when a sum is not finite. */
bool tally_hop(const tally_csr *s, size_t width, const tally_real *restrict x,
               tally_real *restrict y);

/* The bytes of all rows, and of the features with what propagating them takes. */
double tally_hops_row_bytes(const tally_hops *h);
double tally_hops_work_bytes(const tally_hops *h);

/* Computes all rows in memory.  Returns TALLY_MEMORY, or TALLY_FORMAT when a feature grows
 * beyond all numbers.  h must be closed also after a failure.  Local. */
tally_status tally_hops_compute(tally_hops *h);

/* The same in the cache of blocks, which may have them already; TALLY_FILE if it cannot take
 * them.  key: a hash of all that h is made of.  folder: NULL for the default one. */
tally_status tally_hops_store(tally_hops *h, uint64_t key, const char *folder);
void tally_hops_close(tally_hops *h);

/* x <- row i < count: (K + 1) blocks of `columns` values.  Any thread may call. */
tally_status tally_hops_row(const tally_hops *h, size_t i, tally_real *x);

#endif
