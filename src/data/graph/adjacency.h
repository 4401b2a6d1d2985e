/* adjacency.h — from a list of edges to the matrix that propagates features. */

#ifndef TALLY_DATA_GRAPH_ADJACENCY_H
#define TALLY_DATA_GRAPH_ADJACENCY_H

#include "data/graph/graph_parse.h"

typedef struct tally_edge_list {
    const char *file; /* borrowed, for messages */
    bool is_weighted; /* otherwise each distinct edge has the weight 1 */
    tally_strbuf edges;
} tally_edge_list;

/* Returns TALLY_FORMAT for a weight that is negative or not finite, or TALLY_MEMORY. */
tally_status tally_edge_list_add(tally_edge_list *l, uint32_t source, uint32_t target,
                                 double weight);

/* Adds an array of 2 × E or E × 2 IDs of the nodes of g.  weights: E of them, or NULL. */
tally_status tally_edge_list_add_array(tally_edge_list *l, const tally_edges *g,
                                       const tally_npy *index,
                                       const tally_npy *weights);

void tally_edge_list_close(tally_edge_list *l);

#define TALLY_SCOPED_EDGE_LIST                                                         \
    __attribute__((cleanup(tally_edge_list_close))) tally_edge_list

/* Sets g->s and g->edges, and empties the list. */
tally_status tally_adjacency_build(tally_edges *g, tally_edge_list *l);

#endif
