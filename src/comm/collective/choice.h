/* choice.h — the all-reduce algorithms of all_reduce.def, and their costs. */

#ifndef TALLY_COMM_COLLECTIVE_CHOICE_H
#define TALLY_COMM_COLLECTIVE_CHOICE_H

#include "comm/collective/cost.h"
#include "comm/collective/sum.h"

/* Each is defined beside its algorithm.  The first four treat the buckets as one vector. */
typedef tally_transfer tally_all_reduce_cost(const tally_network *net, size_t bytes,
                                             size_t buckets);
tally_all_reduce_cost tally_cost_ring, tally_cost_halving, tally_cost_tree,
    tally_cost_hier, tally_cost_one_hop, tally_cost_direct;

/* A reduce-scatter or an all-gather around the ring. */
tally_transfer tally_cost_ring_lap(const tally_network *net, size_t bytes);

typedef struct tally_all_reduce_method {
    tally_all_reduce_cost *cost;
    tally_sum_choice choice;
} tally_all_reduce_method;

/* Both in the order of the list.  Each name follows a '|'. */
extern const tally_all_reduce_method tally_all_reduce_methods[];
extern const char tally_all_reduce_names[];

#endif
