/* method.h — the interface of a decentralized algorithm. */

#ifndef TALLY_TRAIN_OTHER_LOCAL_GOSSIP_METHOD_H
#define TALLY_TRAIN_OTHER_LOCAL_GOSSIP_METHOD_H

#include "tally/codec.h"

#include "train/other/local/gossip/messages.h"

enum { GOSSIP_VECTORS = 2 };

typedef struct gossip_method gossip_method;

/* One rank's part. */
typedef struct gossiper {
    const gossip_method *method;
    gossip_graph graph;
    gossip_messages messages;
    size_t length; /* of the weights */
    /* State, kept by the mix: as many as the method asks for, each `length` long and one
     * value more. */
    tally_real *vector[GOSSIP_VECTORS];
    tally_codec codec; /* open if the method `codes` */
    double pull;       /* of choco; NAN: the default for its compressor */
    double f, tau;     /* of clipped; NAN: the defaults */
    /* What adapt and clipped send in a step: the weights, or what an attack makes of them. */
    const tally_real *sent;
    tally_real *before; /* the weights before the step; NULL without an attack */
    bool is_last;       /* the current step ends the run */
    tally_arena memory; /* owns `before`, `inner` and the messages' arrays */
    void *inner;        /* a method's own */
} gossiper;

/* One algorithm, one file.  w: this rank's weights; g: its gradient there. */
struct gossip_method {
    size_t vectors;
    bool codes; /* its messages are compressed */
    gossip_weigher weigh;
    tally_status (*open)(gossiper *o, const tally_real *w); /* optional */
    /* `steer` runs before the optimizer applies g; optional.  Collective, as is the next. */
    tally_status (*steer)(gossiper *o, uint64_t step, tally_real *w, tally_real *g);
    tally_status (*mix)(gossiper *o, uint64_t step, tally_real *w);
};

extern const gossip_method gossip_adapt, gossip_combine, gossip_push_sum,
    gossip_tracking, gossip_diffusion, gossip_choco, gossip_clipped;

#endif
