/* topology.h — the communication graphs of gossip, and their mixing weights. */

#ifndef TALLY_TRAIN_OTHER_LOCAL_GOSSIP_TOPOLOGY_H
#define TALLY_TRAIN_OTHER_LOCAL_GOSSIP_TOPOLOGY_H

#include "tally/status.h"

#include <stdint.h>

typedef enum gossip_shape {
    GOSSIP_RING,
    GOSSIP_TORUS,
    GOSSIP_STAR,
    GOSSIP_COMPLETE,
    GOSSIP_EXPONENTIAL,
    GOSSIP_ONE_PEER,
    GOSSIP_FILE
} gossip_shape;

#define GOSSIP_SHAPES "ring|torus|star|complete|exponential|one_peer|file"

typedef struct gossip_graph {
    gossip_shape shape;
    int ranks;
    int width;           /* of a torus */
    int strides;         /* of the exponential ones: 2^0 .. 2^(strides - 1) */
    unsigned char *edge; /* owned, of a file: edge[to * ranks + from] */
} gossip_graph;

/* file: for GOSSIP_FILE, two ranks per line, counted from 0.  one_way: edges are
 * directed from the first to the second.  Returns TALLY_OPTION if the graph is not
 * strongly connected.  Local. */
tally_status gossip_graph_open(gossip_graph *g, gossip_shape shape, const char *file,
                               bool one_way, int ranks);
void gossip_graph_close(gossip_graph *g);

/* Whether `from` sends to `to` in a step; there are no self-loops. */
bool gossip_graph_joins(const gossip_graph *g, uint64_t step, int to, int from);

/* How many ranks send to `to` in a step. */
int gossip_graph_in_degree(const gossip_graph *g, uint64_t step, int to);

/* How much `from` counts for `to`: 1 in all for each `to`. */
double gossip_graph_weight(const gossip_graph *g, uint64_t step, int to, int from);

/* The share of itself that `from` gives to `to`: 1 in all from each `from`. */
double gossip_graph_share(const gossip_graph *g, uint64_t step, int to, int from);

/* Whether those weights are the same in each step. */
bool gossip_graph_is_fixed(const gossip_graph *g);

#endif
