/* partition.h — divides the layers of a network among the stages of a pipeline. */

#ifndef TALLY_MODEL_STAGE_PARTITION_H
#define TALLY_MODEL_STAGE_PARTITION_H

#include "model/net.h"

typedef struct net_stage {
    size_t first, end; /* its layers */
    size_t weights;    /* trainable values */
    size_t frozen;     /* the others */
    /* The cost of one micro-batch, in floating-point operations, with those that take as long
     * as its memory traffic. */
    double forward, backward;
} net_stage;

/* A trainable tensor of one stage that a later stage reads too. */
typedef struct net_tie {
    size_t tensor; /* its index in the whole network */
    size_t count;  /* of its values */
    size_t owner, reader;
} net_tie;

typedef struct net_partition {
    net_stage *stages; /* owned, as are the ties */
    size_t count;
    net_tie *ties;
    size_t tie_count;
    size_t limit;       /* net_partition_limit of the whole network */
    tally_layout model; /* owned: the trainable weights of all stages */
} net_partition;

/* The most stages that the network can have: each needs weights, which may be frozen. */
size_t net_partition_limit(const tally_net *net);

/* Divides a whole network so that the slowest stage is as fast as possible for
 * micro-batches of `rows`.  trained: its objective's layout.  Returns TALLY_OPTION if there are too many stages. */
tally_status net_partition_open(net_partition *p, const tally_net *net,
                                const tally_layout *trained, const net_split *split,
                                size_t rows, bool recompute);
void net_partition_close(net_partition *p);

#endif
