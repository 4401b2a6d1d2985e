/* members.h — who takes part in a butterfly all-reduce, and the order of its sum.
 *
 * The ranks are the leaves of a binary tree, sorted by node: neighbors are added first, then
 * neighboring pairs, and so on, within each node and then over the nodes.
 *
 *     ((v0 + v1) + (v2 + v3)) + ((v4 + v5) + v6)
 *
 * The tree depends on the number of ranks and on which of them share a node, and on nothing
 * that is measured.  Virtual ranks can move, so theirs ignores the nodes; their processes
 * are the members, each with several leaves. */

#ifndef TALLY_COMM_COLLECTIVE_BUTTERFLY_MEMBERS_H
#define TALLY_COMM_COLLECTIVE_BUTTERFLY_MEMBERS_H

#include "base/allocation.h"
#include "comm/network.h"

/* Heights are those of shape.h, of the boundary before an index; count + 1 of each. */
typedef struct butterfly_members {
    int count, leaves;
    int me;                /* the member that has the rank's leaf */
    int *rank;             /* of each member: the one that sends */
    int *first_leaf;       /* count + 1 of them */
    unsigned char *height; /* between members: where groups may end */
    unsigned char *tree;   /* between leaves: the lowest is added first */
} butterfly_members;

/* The network whose ranks are the members.  Local, as is all below. */
tally_network butterfly_network_of(const tally_comm *c);

/* The members as `rank` sees them; the arena owns their arrays. */
tally_status butterfly_members_find(butterfly_members *m, const tally_comm *c, int rank,
                                    tally_arena *arena);

#endif
