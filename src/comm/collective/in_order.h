/* in_order.h — sums in rank order, whose bits do not depend on the algorithm. */

#ifndef TALLY_COMM_COLLECTIVE_IN_ORDER_H
#define TALLY_COMM_COLLECTIVE_IN_ORDER_H

#include "tally/collective.h"
#include "tally/layout.h"

/* result <- ((inputs[0] + inputs[1]) + inputs[2]) + ..., in tally_real.  A combine
 * callback for tally_sharded, with the communicator as its context. */
tally_status tally_add_in_order(void *comm, const void *const *inputs, size_t first,
                                size_t units, void *result);

#endif
