/* vote_route.h — who counts the votes, chosen by the predicted time.
 *
 * Counts are integers, so the choice changes no verdict. */

#ifndef TALLY_EXCHANGE_VOTE_ROUTE_H
#define TALLY_EXCHANGE_VOTE_ROUTE_H

#include "base/allocation.h"
#include "comm/collective/cost.h"
#include "comm/nodes.h"

enum { VOTE_MAX_LEVELS = 6 };

typedef struct vote_route {
    bool one_hop;      /* every member of the last level counts all */
    int groups;        /* that count first, as in form=hier; 0: none */
    int counters;      /* ranks of a node that count its votes; 0: all */
    int middle_levels; /* between the count of a group and that of all */
    bool is_central;   /* the first member of the last level counts all */
} vote_route;

typedef struct vote_sizes {
    double words;    /* of each bucket */
    size_t up, down; /* bytes of a word on its way */
    size_t buckets;
    bool by_hosts; /* a host has one ballot, so the groups must be the nodes */
} vote_sizes;

tally_transfer vote_route_cost(const tally_network *net, vote_route route,
                               vote_sizes sizes);
vote_route vote_route_choose(const tally_network *net, vote_sizes sizes);

/* The ranks that add their ballots or counts in one step.  The owners go on to the next level. */
typedef struct vote_level {
    tally_group group;
    size_t planes; /* bits of each count that it receives; 0: it receives ballots */
} vote_level;

/* One rank's part in a route. */
typedef struct vote_levels {
    int count, joined; /* this rank takes part in the first `joined` levels */
    vote_level at[VOTE_MAX_LEVELS];
} vote_levels;

/* *groups <- that many groups of the ranks of c: its sites, its nodes, or equal blocks.
 * The caller closes it.  Local. */
tally_status vote_route_groups(const tally_comm *c, int count, tally_nodes **groups);

/* The largest count of a group, and that of all ranks. */
typedef struct vote_totals {
    uint64_t group, all;
} vote_totals;

/* The levels of a route with groups.  They point into `groups` and the arena, which the caller
 * checks.  Local. */
vote_levels vote_route_levels(vote_route route, const tally_nodes *groups, int rank,
                              vote_totals totals, tally_arena *arena);

#endif
