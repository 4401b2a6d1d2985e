/* incremental.h — derives the graph that decodes a sequence a few tokens at a time. */

#ifndef TALLY_GRAPH_INCREMENTAL_H
#define TALLY_GRAPH_INCREMENTAL_H

#include "graph/graph.h"

/* The caller sets the first group of fields and zeroes the rest. */
typedef struct tally_incremental {
    tally_graph *g;           /* in evaluation mode; it receives the new nodes */
    const tally_node *tokens; /* the input of the full graph: batch × length */
    size_t context;           /* positions that the KV cache is to hold */
    size_t position_slot;     /* input slot: the position of each token, consecutive */
    size_t cache_slot;        /* input slot: the KV cache, which the plan writes */
    size_t length_slot;       /* input slot: the length of the sequence, one value */

    size_t cache_values; /* the size of the KV cache so far */
    /* The keys of a sequence change when it gets longer than this; 0: never. */
    size_t stable_length;
    tally_node **known; /* owned; by node number: its incremental form, or NULL */
    size_t capacity;    /* of `known` */
} tally_incremental;

/* Returns the part of y at the positions of a pass.  The rows of that pass are consecutive
 * tokens of one sequence, read from the slot of d->tokens; all earlier positions must have
 * been run with the same cache.
 *
 * The graph's error is TALLY_UNSUPPORTED if y combines positions other than by causal
 * attention, or uses an operation that is not known to keep them apart. */
tally_node *tally_incremental_node(tally_incremental *d, tally_node *y);

void tally_incremental_close(tally_incremental *d);

#endif
