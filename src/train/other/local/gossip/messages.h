/* messages.h — exchanges one message with each neighbor. */

#ifndef TALLY_TRAIN_OTHER_LOCAL_GOSSIP_MESSAGES_H
#define TALLY_TRAIN_OTHER_LOCAL_GOSSIP_MESSAGES_H

#include "tally/comm.h"

#include "base/allocation.h"
#include "train/other/local/gossip/topology.h"

typedef double (*gossip_weigher)(const gossip_graph *g, uint64_t step, int to,
                                 int from);

typedef struct gossip_messages {
    tally_comm *comm;          /* borrowed, as is the next */
    const gossip_graph *graph; /* the topology */
    gossip_weigher weigh;
    size_t most; /* bytes of the longest message */
    bool under_way;
    /* One entry for each in-neighbor of a step: */
    size_t count;
    int *from;
    tally_real *weight;
    size_t *bytes;        /* of what came */
    unsigned char *inbox; /* a message every `stride` bytes */
    size_t stride;
    tally_real own;          /* the weight of this rank's own vector */
    tally_request *requests; /* two a rank */
} gossip_messages;

/* Opens the messages of a gossip step, with arrays from `a`.  Local. */
tally_status gossip_messages_open(gossip_messages *p, tally_arena *a, tally_comm *comm,
                                  const gossip_graph *graph, gossip_weigher weigh,
                                  size_t most);

/* Sends it to all out-neighbors; it must not change before wait.  Collective. */
tally_status gossip_messages_start(gossip_messages *p, uint64_t step,
                                   const void *message, size_t bytes);
tally_status gossip_messages_wait(gossip_messages *p);

/* The message of neighbor k, in [0, p->count). */
const void *gossip_messages_from(const gossip_messages *p, size_t k);

/* v <- the weighted sum of v, which was sent, and of what came: n values. */
void gossip_messages_add(const gossip_messages *p, tally_real *v, size_t n);

/* All of it: v <- the weighted sum of the v of this rank and its neighbors. */
tally_status gossip_messages_mix(gossip_messages *p, uint64_t step, tally_real *v,
                                 size_t n);

#endif
