/* two_level.h — the groups of ranks for a reduction in two levels.
 *
 *     1   reduce-scatter within each host         `host`, with collective/shards.h
 *     2   any exchange of a slice between hosts   `peers`
 *     3   all-gather within each host             `host`
 *
 * A host's link then carries what it would with one rank.  There are as many slices as the smallest
 * host has ranks, and the first ranks of each host own one each.  All messages use the ranks' own
 * communicator, so a wait for one level advances the other.  All functions are local. */

#ifndef TALLY_COMM_TWO_LEVEL_H
#define TALLY_COMM_TWO_LEVEL_H

#include "comm/collective/cost.h"

/* In the flat form, `host` is this rank alone, and `peers` are all ranks. */
typedef struct two_level {
    tally_group host; /* host.owners: the number of slices */
    /* The owners of this rank's slice, by host.  A rank without a slice sends them nothing. */
    tally_group peers;
    int *peer_ranks; /* owned; NULL in the flat form */
} two_level;

/* Whether there are several hosts, and several ranks on one of them. */
static inline bool two_level_applies(int ranks, int hosts)
{
    return hosts > 1 && ranks > hosts;
}

/* *hosts <- those of c's ranks, or NULL unless two levels apply.  Each virtual rank counts as a host, so that
 * their placement changes no bit. */
tally_status two_level_hosts(tally_comm *c, const struct tally_nodes **hosts);

/* Gives the flat form unless two levels are wanted and apply to c. */
tally_status two_level_open(two_level *l, tally_comm *c, bool is_wanted);
void two_level_close(two_level *l);

static inline bool two_level_is_flat(const two_level *l)
{
    return !l->peer_ranks;
}

static inline bool two_level_owns_slice(const two_level *l)
{
    return l->host.me < l->host.owners;
}

/* This rank's slice of a span, which may be empty. */
tally_span two_level_slice(const two_level *l, tally_span s);

/* The network of one group of peers, while all groups share the links. */
tally_network two_level_peer_network(const tally_network *net);

/* Step 1 or step 3, for buckets of so many bytes. */
tally_transfer two_level_host_cost(const tally_network *net, double bytes,
                                   size_t buckets);

#endif
