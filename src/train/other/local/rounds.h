/* rounds.h — the outer step that ends a round of local steps. */

#ifndef TALLY_TRAIN_OTHER_LOCAL_ROUNDS_H
#define TALLY_TRAIN_OTHER_LOCAL_ROUNDS_H

#include "tally/exchange.h"
#include "tally/mix.h"

#include "base/allocation.h"
#include "parallel/buckets/gradient_sync.h"
#include "train/common/learner/learner.h"
#include "train/other/local/device_rounds.h"

/* A clause for a mix whose last round bypasses the outer optimizer. */
#define MIX_NEEDS_PLAIN_MEAN                                                           \
    "rejects aggregate signs_only outer_proposal: "                                    \
    "the last round takes the plain mean of the updates; use --mix.last outer\n"

typedef struct mix_rounds {
    tally_learner common; /* its weights are x; a round is its pseudo-gradient */
    gradient_sync sync;
    tally_step sent;          /* the round that was sent last */
    tally_real *v;            /* this rank's update, then the exchanged one */
    double *count;            /* of rounds sent: state of the mix */
    double rate;              /* of the outer optimizer */
    int members;              /* the ranks or groups that have an update of their own */
    tally_arena memory;       /* also of the mix */
    device_rounds *on_device; /* borrowed; NULL: the vectors are on the host */
    /* Set by a mix that needs them. */
    tally_sum sum; /* of a vector beside the update */
    void **fresh;  /* a copy of the first state of the inner optimizer */
} mix_rounds;

/* Opens m->outer, and m->inner with `size` zeroed bytes that begin with the rounds.  x <- the learner's
 * weights, and is the common weights from now on.  rate NAN: a default for that optimizer.  x, v and count
 * are borrowed; v NULL: it is allocated. */
tally_status mix_rounds_open(tally_mix *m, size_t size, tally_real *x, tally_real *v,
                             double *count, double rate);

/* Callbacks of such a mix. */
void mix_rounds_close(tally_mix *m);
uint64_t mix_rounds_count(const tally_mix *m);

/* A copy of each slot of s, in the arena.  Restoring from NULL does nothing. */
void **mix_copy_state(tally_arena *arena, const tally_state *s);
void mix_restore_state(void *const *copy, const tally_state *s);

/* Sets r->fresh. */
tally_status mix_rounds_keep_fresh(tally_mix *m);

/* A mix passes over its vectors with the kernels of this device, and at the addresses that the next two give. */
static inline device *mix_rounds_device(const mix_rounds *r)
{
    return r->on_device ? r->on_device->arena.device : &device_host;
}

static inline tally_real *mix_rounds_there(const mix_rounds *r, tally_real *vector)
{
    return r->on_device ? device_rounds_vector(r->on_device, vector) : vector;
}

/* w: the weights that the mix has got. */
static inline tally_real *mix_rounds_weights(const mix_rounds *r, tally_real *w)
{
    return r->on_device ? r->on_device->w : w;
}

static inline bool mix_rounds_is_in_flight(const mix_rounds *r)
{
    return r->on_device ? r->on_device->is_in_flight : r->sync.unfinished > 0;
}

/* *x <- where ranks begin a round, on that device. */
tally_status mix_rounds_place(mix_rounds *r, const tally_real **x);

/* What the exchange remembers of this rank's messages and will send later, in weights, times
 * its share; NULL: it remembers nothing. */
tally_real *mix_rounds_unsent(const mix_rounds *r);

/* 1 / the share of this rank, or its group, in a full step: their number if all are equal. */
double mix_inverse_share(const tally_mix *m);

/* Sends share times v; the shares of all ranks add up to 1.  v must not change
 * before mix_rounds_receive.  Collective, as are the next two. */
tally_status mix_rounds_send(mix_rounds *r, double share);

/* v <- what the ranks agree on, where something is under way. */
tally_status mix_rounds_receive(mix_rounds *r);

/* Corrects a span of the received v, if all ranks of each group have sent the group's update. */
void mix_rounds_remove_copies(mix_rounds *r, tally_span s);

/* Applies the received v to x. */
tally_status mix_rounds_apply(mix_rounds *r);

#endif
