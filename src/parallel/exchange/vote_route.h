/* vote_route.h — who counts the votes, chosen by the predicted time.
 *
 * Counts are integers, so the choice changes no verdict. */

#ifndef TALLY_EXCHANGE_VOTE_ROUTE_H
#define TALLY_EXCHANGE_VOTE_ROUTE_H

#include "comm/collective/cost.h"
#include "comm/nodes.h"

typedef struct vote_route {
    bool one_hop; /* every rank counts all */
    int groups;   /* that count first, as in form=hier; 0: none */
} vote_route;

typedef struct vote_sizes {
    double words;    /* of each bucket */
    size_t up, down; /* bytes of a word on its way */
    size_t buckets;
} vote_sizes;

tally_transfer vote_route_cost(const tally_network *net, vote_route route,
                               vote_sizes sizes);
vote_route vote_route_choose(const tally_network *net, vote_sizes sizes);

/* *groups <- that many groups of the ranks of c: its sites, its nodes, or equal blocks.
 * The caller closes it.  Local. */
tally_status vote_route_groups(const tally_comm *c, int count, tally_nodes **groups);

#endif
