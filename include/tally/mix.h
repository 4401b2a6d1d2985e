/* mix.h — model averaging: local SGD, gossip and federated averaging.
 *
 * A mix is the last phase of a step: w <- w averaged with the weights of other ranks.
 * Synchronous data parallelism needs none, since all ranks apply the same update.  Under
 * a mix with `apart` set, each rank applies its own gradient, and the ranks communicate
 * only weights. */

#ifndef TALLY_MIX_H
#define TALLY_MIX_H

#include "tally/comm.h"
#include "tally/rule.h"

#ifdef __cplusplus
extern "C" {
#endif

typedef struct tally_mix tally_mix;

typedef struct tally_mix_ops {
    tally_about about;
    tally_status (*open)(tally_mix *m); /* optional; options and state are ready */
    /* Optional: averages w with the weights of other ranks after step `step`, counted
     * from 1. Collective. */
    tally_status (*mix)(tally_mix *m, uint64_t step, tally_real *w);
    /* Whether the ranks may hold different weights after this step. If so, the
     * consistency check is skipped, and evaluation, checkpoints and the final model use
     * the mean of the weights. Must be the same on all ranks. NULL: never. */
    bool (*differs)(const tally_mix *m, uint64_t step);
    void (*close)(tally_mix *m); /* optional */
    /* Each rank applies its local gradient, and the run's exchange belongs to the mix.
     * The callbacks below are optional and used only if this is set. */
    bool apart;
    /* Whether the ranks exchange their step status before they average, so that a
     * diverged rank cannot corrupt the others. NULL: only in steps that synchronize
     * anyway. */
    bool (*meets)(const tally_mix *m, uint64_t step);
    /* Called between the backward pass and the update; may modify w and g. Collective
     * if `mix` is. */
    tally_status (*steer)(tally_mix *m, const tally_step *t, tally_real *w,
                          tally_real *g);
    /* Called before a checkpoint: completes pending communication and stores its result
     * in the state. Collective. */
    tally_status (*pause)(tally_mix *m);
    /* The number of communication rounds on the run's exchange so far. */
    uint64_t (*rounds)(const tally_mix *m);
    /* Whether this rank skips the gradient computation in this step. Local. */
    bool (*rests)(const tally_mix *m, uint64_t step);
    /* The global weights, for methods that keep them beside the local ones. Evaluation
     * and checkpoints then use these in place of the mean. Local. */
    tally_real *(*common)(const tally_mix *m);
    /* The number of clients among which the training set is partitioned, and which the
     * ranks simulate in turns; 0: one client per rank. Local. */
    uint64_t (*owners)(const void *options);
} tally_mix_ops;

/* The parts of a run that a mix uses; all are borrowed. */
typedef struct tally_mix_terms {
    tally_comm *comm;
    const tally_layout *layout;
    struct tally_learner *learner;       /* owns the weights; may be NULL */
    struct tally_exchange *exchange;     /* open before the first step; may be NULL */
    const char *outer;                   /* spec of the outer optimizer */
    uint64_t seed, steps;                /* of the run */
    const struct tally_sampler *sampler; /* the data partition; NULL: no data */
} tally_mix_terms;

struct tally_mix {
    const tally_mix_ops *ops;
    void *options;              /* owned */
    tally_comm *comm;           /* borrowed */
    const tally_layout *layout; /* borrowed */
    tally_state state;          /* the slots declared in ops->about */
    void *inner;
    tally_mix_terms terms;
    /* With `apart`: the learner's weights and optimizer state, which differ between
     * ranks. */
    tally_state own;
    tally_slot *slots; /* owned */
    /* The local and the global batch size of the current step, set by the trainer. */
    double mine, all;
    tally_rule outer; /* the outer optimizer, if the mix opens one */
    /* For hierarchical local SGD: the ranks that synchronize in every step, and a
     * communicator with one rank of each such group, which is terms.comm. Owned; NULL
     * if each rank steps alone. */
    tally_comm *group, *across;
};

TALLY_API tally_status tally_register_mix(const tally_mix_ops *ops);

/* Calls ops->mix if there is one. Collective. */
TALLY_API tally_status tally_mix_weights(tally_mix *m, uint64_t step, tally_real *w);

#ifdef __cplusplus
}
#endif
#endif
