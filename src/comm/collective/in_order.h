/* in_order.h — sums in rank order, whose bits do not depend on the algorithm. */

#ifndef TALLY_COMM_COLLECTIVE_IN_ORDER_H
#define TALLY_COMM_COLLECTIVE_IN_ORDER_H

#include "tally/collective.h"
#include "tally/layout.h"

/* result <- ((inputs[0] + inputs[1]) + inputs[2]) + ..., in tally_real.  A combine
 * callback for tally_sharded, with the communicator as its context. */
tally_status tally_add_in_order(void *comm, const void *const *inputs, size_t first,
                                size_t units, void *result);

/* Gathers `record` of every rank; sums[0 .. m) <- the sums of their first m values, in rank
 * order.  The two may be the same array.  Collective. */
tally_status tally_gather_sums(tally_gather *g, const double *record, size_t m,
                               double *sums);

#endif
