/* in_order.c — sums whose bits do not depend on how they travel: in the order of ranks. */

#include "comm/collective/in_order.h"

#include <string.h>

enum { BLOCK = 512 };

/* By blocks, since the result takes the place of this rank's own ballot. */
tally_status tally_add_in_order(void *comm, const void *const *ballots, size_t first,
                                size_t units, void *result)
{
    const tally_comm *c = comm;
    tally_real sum[BLOCK];

    (void)first;
    for (size_t at = 0; at < units; at += BLOCK) {
        size_t n = units - at < BLOCK ? units - at : BLOCK;

        memcpy(sum, (const tally_real *)ballots[0] + at, n * sizeof *sum);
        for (int r = 1; r < c->size; r++) {
            const tally_real *v = (const tally_real *)ballots[r] + at;

            for (size_t i = 0; i < n; i++)
                sum[i] += v[i];
        }
        memcpy((tally_real *)result + at, sum, n * sizeof *sum);
    }
    return TALLY_OK;
}
