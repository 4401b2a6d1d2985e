/* shuffle.h — shuffles a range of training samples while few of its blocks are in memory. */

#ifndef TALLY_DATA_ORDER_SHUFFLE_H
#define TALLY_DATA_ORDER_SHUFFLE_H

#include "data/order/layout.h"

typedef struct order_shuffle order_shuffle;

typedef struct shuffle_options {
    uint64_t seed;
    /* window: the fraction of the blocks that is shuffled together; 0: by their size. */
    double window;
    bool reads_ahead; /* this and the next change no order */
    bool releases;    /* the memory of blocks that have been used */
} shuffle_options;

/* Positions [first, first + count) of an epoch, sorted by lane, and a part of that list.
 * Positions beyond the end of the epoch have a place in the list, but no sample. */
typedef struct shuffle_batch {
    uint64_t epoch, first, count;
    tally_span part;
} shuffle_batch;

/* Borrows `train`.  The range must not be empty.  Close the shuffle after a failure too. */
tally_status order_shuffle_open(order_shuffle **shuffle, const order_split *train,
                                tally_span range, shuffle_options options);
void order_shuffle_close(order_shuffle *s); /* NULL is allowed */

uint64_t order_shuffle_count(const order_shuffle *s, shuffle_batch batch);

/* Writes the rows of the batch, and returns how many.  Thread-safe. */
size_t order_shuffle_take(order_shuffle *s, shuffle_batch batch, uint64_t *rows);

/* The indices that this part of batches of `count` positions can have, in any step. */
tally_span order_shuffle_reach(const order_shuffle *s, uint64_t count, tally_span part);

/* A row that is in memory together with `row`, which the batch has; u in [0, 1) selects it. */
uint64_t order_shuffle_partner(order_shuffle *s, shuffle_batch batch, uint64_t row,
                               double u);

#endif
