/* in_order.h — sums in rank order, whose bits do not depend on the algorithm. */

#ifndef TALLY_COMM_COLLECTIVE_IN_ORDER_H
#define TALLY_COMM_COLLECTIVE_IN_ORDER_H

#include "tally/collective.h"
#include "tally/layout.h"

static inline void tally_add_to(tally_real *restrict sum, const tally_real *restrict v,
                                size_t n)
{
    for (size_t i = 0; i < n; i++)
        sum[i] += v[i];
}

/* to[0..n) <- ((v_0 + v_1) + v_2) + ..., where v_r is at each[r], and `to` may be one
 * of them; also: unless NULL, a second place for the sum. */
void tally_sum_in_order(const void *const *each, int size, size_t n, tally_real *to,
                        tally_real *also);

/* The sum in rank order, as a combine callback for tally_sharded, with the communicator as its
 * context. */
tally_status tally_add_in_order(void *comm, const void *const *inputs, size_t first,
                                size_t units, void *result);

#endif
