/* vote_route.h — who counts the votes, chosen by the predicted time.
 *
 * Counts are integers, so the choice changes no verdict. */

#ifndef TALLY_EXCHANGE_VOTE_ROUTE_H
#define TALLY_EXCHANGE_VOTE_ROUTE_H

#include "comm/nodes.h"

typedef struct vote_route {
    bool one_hop; /* every rank counts all */
    int groups;   /* that count first, as in form=hier; 0: none */
    double seconds;
} vote_route;

/* words: of each of the buckets.  up, down: bytes of a word on its way. */
vote_route vote_route_choose(const tally_network *net, double words, size_t up,
                             size_t down, size_t buckets);

/* *groups <- that many groups of the ranks of c: its sites, its nodes, or equal blocks.
 * The caller closes it.  Local. */
tally_status vote_route_groups(const tally_comm *c, int count, tally_nodes **groups);

/* Predicted seconds of the default vote on `buckets` buckets of so many values. */
double tally_cost_vote(const tally_network *net, size_t values, size_t buckets);

#endif
