/* shape.h — the shape of a butterfly all-reduce, chosen by its predicted time.
 *
 * At each level, groups of neighboring ranks join into larger ones and add their partial
 * sums.  In a sharding level the members of a group divide the vector among themselves, a
 * reduce-scatter that an all-gather undoes at the end.  In a replicating level each keeps its
 * part, and receives that part of all other partial sums.
 *
 *     levels   sharding   algorithm
 *     1        0          one hop: each rank sends its vector to all
 *     1        1          direct reduce-scatter and all-gather
 *     log2 n   0          recursive doubling
 *     log2 n   all        recursive halving and doubling
 *     2        1 or 2     hierarchical, if the first groups are nodes or sites
 *
 * All shapes give the same bits (plan.h).  Behind real switches (congestion.h) a long vector takes small
 * levels, so that most bytes go to the nearest hosts.  It goes in short segments, one in each stage: few
 * bytes are then in flight, and an uplink works at the same time as the other links. */

#ifndef TALLY_COMM_COLLECTIVE_BUTTERFLY_SHAPE_H
#define TALLY_COMM_COLLECTIVE_BUTTERFLY_SHAPE_H

#include "comm/network.h"

/* The boundary between two neighboring ranks has a height: TIER_HEIGHT times the tier of
 * their link, plus the trailing zero bits of the index at which it lies in that tier. */
enum { BUTTERFLY_TIER_HEIGHT = 32, BUTTERFLY_TOP = 255, BUTTERFLY_MAX_LEVELS = 36 };

typedef enum butterfly_family {
    BUTTERFLY_ANY,
    BUTTERFLY_ONE_HOP,
    BUTTERFLY_DIRECT
} butterfly_family;

typedef struct butterfly_shape {
    int levels;
    int sharding; /* the first so many levels; the others replicate */
    /* A last group that is much smaller than the one before it joins that one.  Their ranks
     * then send two partial sums, but none has to send to a whole large group. */
    bool merges_remainder;
    /* Each segment under way is one stage behind the one before it; otherwise all are in the same stage. */
    bool is_staggered;
    /* If hosts are unequal, the first level leaves a host's sum with so many of its ranks; 0: with all. */
    int host_owners;
    /* Boundaries of at least this height separate the groups of a level. */
    unsigned char height[BUTTERFLY_MAX_LEVELS];
    size_t segment;      /* values that go through the levels together */
    int window;          /* segments under way */
    double seconds;      /* predicted */
    double penalty;      /* seconds that the choice adds for possible congestion */
    double copies;       /* of the vector that a rank sends */
    double local_copies; /* those of them that stay within a node */
    double messages;     /* of a segment, that leave a host */
} butterfly_shape;

static inline bool butterfly_is_remainder(const butterfly_shape *shape, int64_t ranks,
                                          int64_t ranks_before)
{
    return shape->merges_remainder && 4 * ranks <= ranks_before;
}

typedef void butterfly_shape_visitor(void *context, const butterfly_shape *shape);

/* Visits the candidates for a vector of `bytes`, of which `buckets` are summed at once. */
void butterfly_shapes(const tally_network *net, butterfly_family family, size_t bytes,
                      size_t buckets, butterfly_shape_visitor *visit, void *context);

/* The fastest of them. */
butterfly_shape butterfly_choose(const tally_network *net, butterfly_family family,
                                 size_t bytes, size_t buckets);

/* The fastest shape for the members of c, which may have virtual ranks. */
butterfly_shape butterfly_choose_for(const tally_comm *c, butterfly_family family,
                                     size_t bytes, size_t buckets);

/* The workspace of a rank that sums these buckets, in bytes. */
double butterfly_workspace_bytes(const tally_network *net, butterfly_family family,
                                 const tally_span *buckets, size_t count);

/* Whether a further sum should run beside so many others, which have `bytes` in all. */
bool butterfly_admits_sum(const tally_network *net, size_t sums, size_t bytes);

#endif
