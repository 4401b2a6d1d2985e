/* in_order.h — sums whose bits do not depend on how they travel. */

#ifndef TALLY_COMM_COLLECTIVE_IN_ORDER_H
#define TALLY_COMM_COLLECTIVE_IN_ORDER_H

#include "tally/collective.h"
#include "tally/layout.h"

/* result <- ((ballots[0] + ballots[1]) + ballots[2]) + ..., of tally_real: the combine of
 * a tally_sharded, whose context is its comm. */
tally_status tally_add_in_order(void *comm, const void *const *ballots, size_t first,
                                size_t units, void *result);

#endif
