/* cost.h — time and bytes of collectives, and the choices that follow from them.
 *
 * A time runs from the moment when all ranks start until the last has the result.
 * `buckets` such collectives run at once, and share the links; sizes are those of one.
 * All is local, and gives the same result on every rank. */

#ifndef TALLY_COMM_COLLECTIVE_COST_H
#define TALLY_COMM_COLLECTIVE_COST_H

#include "tally/collective.h"

#include "comm/network.h"

/* The cost of a collective.  bytes: sent by a rank, as a mean over the ranks. */
typedef struct tally_transfer {
    double seconds, bytes;
    double local;    /* those of the bytes that stay within the rank's node */
    double messages; /* that leave the node */
} tally_transfer;

/* So many messages of so many bytes each, of which the share `local` stays within the node. */
static inline tally_transfer tally_transfer_of(double seconds, double messages,
                                               double bytes, double local)
{
    return (tally_transfer){seconds, messages * bytes, messages * bytes * local,
                            messages * (1 - local)};
}

/* One after the other. */
static inline tally_transfer tally_transfer_add(tally_transfer a, tally_transfer b)
{
    return (tally_transfer){a.seconds + b.seconds, a.bytes + b.bytes, a.local + b.local,
                            a.messages + b.messages};
}

static inline tally_transfer tally_transfer_scale(tally_transfer t, double times)
{
    return times > 0 ? (tally_transfer){times * t.seconds, times * t.bytes,
                                        times * t.local, times * t.messages}
                     : (tally_transfer){0};
}

static inline double tally_message_seconds(tally_link_cost link, double bytes)
{
    return link.alpha + bytes * link.beta;
}

/* The link between ranks whose numbers differ by `distance`; and a rank's share of it while all
 * ranks send that far. */
tally_link_cost tally_link_at(const tally_network *net, int distance);
tally_link_cost tally_link_shared_at(const tally_network *net, int distance);

/* The network of one of `count` equal blocks of consecutive ranks. */
tally_network tally_network_block(const tally_network *net, int count);

/* One step of a collective: its messages occupy a link for `busy` seconds, and the last
 * one arrives `latency` later. */
typedef struct tally_hop {
    double latency, busy;
} tally_hop;

/* Each rank sends so many messages of so many bytes, spread evenly over the ranks in its
 * block of `outer` neighbors that are not in its block of `inner`. */
tally_hop tally_hop_of(const tally_network *net, int inner, int outer, double messages,
                       double bytes);

/* The share of those messages that stay within a node. */
double tally_local_fraction(const tally_network *net, int inner, int outer);

/* The same for messages over `distance` ranks, within aligned blocks of `block` ranks. */
double tally_local_fraction_at(const tally_network *net, int distance, int block);

static inline double tally_hop_seconds(tally_hop hop, size_t buckets)
{
    return hop.latency + (double)buckets * hop.busy;
}

/* Ranks of a node and of a site, rounded up. */
int tally_ranks_per_node(const tally_network *net);
int tally_ranks_per_site(const tally_network *net);

/* Whether an algorithm saves enough time to replace the one that sends the fewest bytes. */
bool tally_cost_saves(double seconds, double usual);

/* The default all-reduce by messages (butterfly/shape.c). */
tally_transfer tally_cost_all_reduce(const tally_network *net, size_t bytes,
                                     size_t buckets);

/* Each rank sends its own message of so many bytes to each other. */
tally_transfer tally_cost_all_to_all(const tally_network *net, double bytes,
                                     size_t buckets);

/* Each rank's message reaches all others, through relays (relay.h) if that is faster. */
tally_transfer tally_cost_all_gather(const tally_network *net, double bytes,
                                     size_t buckets);
bool tally_cost_prefers_relays(const tally_network *net, double bytes, size_t buckets);

/* up, down: bytes of a rank's message to the owner of a shard, and of the answer. */
tally_transfer tally_cost_sharded(const tally_network *net, double up, double down,
                                  size_t buckets);

/* up, down: bytes of each rank's message to rank 0, and of the answer. */
tally_transfer tally_cost_rooted(const tally_network *net, double up, double down,
                                 size_t buckets);

/* Whether each rank should send all its bytes to all and combine them itself, instead of
 * a reduce-scatter and an all-gather. */
bool tally_cost_prefers_one_hop(const tally_network *net, double bytes, size_t buckets);

/* All ranks of c for tally_sharded_open_among, with no owners if one hop is faster. */
tally_group tally_group_for(const tally_comm *c, size_t bytes, size_t buckets);

/* tally_gather, and its radix: a power of two up to max_radix, or the number of ranks. */
tally_transfer tally_cost_gather(const tally_network *net, size_t record);
int tally_gather_radix(const tally_network *net, size_t record, int max_radix);

#endif
