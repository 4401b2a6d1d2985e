/* owner_exchange.h — gather:form=owner, whose replies carry the optimizer's updates of matrices.
 *
 * It is no member of the family of exchanges, because it needs an optimizer, and all buckets must
 * start before any is finished.  Opened without an optimizer, form=owner works as form=sharded. */

#ifndef TALLY_PARALLEL_BUCKETS_OWNER_EXCHANGE_H
#define TALLY_PARALLEL_BUCKETS_OWNER_EXCHANGE_H

#include "tally/exchange.h"

/* The entries of an orthogonal matrix have similar sizes, so 4 bits add only 2 % of variance. */
#define OWNER_UPDATE_CODEC "qsgd:levels=7,norm=inf"

/* The words of a declaration that rule it out. */
#define OWNER_OBSTACLES                                                                \
    "global_clipping aggregate corrupt_messages mix pipeline own_objective"

typedef struct owner_work {
    size_t count;
    const tally_span *matrices; /* borrowed: whole tensors, ascending */
    /* Replaces the gradient of matrix k by its update.  g and the momentum m are flat vectors. */
    tally_status (*update)(void *context, size_t k, tally_real *g, tally_real *m);
    void *context;
} owner_work;

/* spec: of any exchange, as a run has resolved it. */
bool owner_exchange_is_selected(const char *spec);

/* The name of the compressor of the updates; NULL for another exchange. */
const char *owner_exchange_update_codec(const tally_exchange *x);

/* x has its comm, layout, plan, codec and seed.  spec: of exchange gather.  Collective. */
tally_status owner_exchange_open(tally_exchange *x, const char *spec, owner_work work);

/* After a checkpoint is loaded: moves the state to the ranks that use it now, which depend on the
 * levels and the hosts.  Another exchange ignores it.  Collective. */
tally_status owner_exchange_restore(tally_exchange *x);

#endif
