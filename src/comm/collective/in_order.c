/* in_order.c — sums in rank order, whose bits do not depend on the algorithm. */

#include "comm/collective/in_order.h"

#include <string.h>

enum { BLOCK = 512 };

/* Works in blocks, because the result overwrites this rank's own input. */
tally_status tally_add_in_order(void *comm, const void *const *inputs, size_t first,
                                size_t units, void *result)
{
    const tally_comm *c = comm;
    tally_real sum[BLOCK];

    (void)first;
    for (size_t at = 0; at < units; at += BLOCK) {
        size_t n = units - at < BLOCK ? units - at : BLOCK;

        memcpy(sum, (const tally_real *)inputs[0] + at, n * sizeof *sum);
        for (int r = 1; r < c->size; r++) {
            const tally_real *v = (const tally_real *)inputs[r] + at;

            for (size_t i = 0; i < n; i++)
                sum[i] += v[i];
        }
        memcpy((tally_real *)result + at, sum, n * sizeof *sum);
    }
    return TALLY_OK;
}

tally_status tally_gather_sums(tally_gather *g, const double *record, size_t m,
                               double *sums)
{
    TALLY_TRY(tally_gather_start(g, record));
    TALLY_TRY(tally_gather_wait(g));
    memset(sums, 0, m * sizeof *sums);
    for (int r = 0; r < g->task.comm->size; r++) {
        const double *its = (const void *)(g->all + (size_t)r * g->record);

        for (size_t i = 0; i < m; i++)
            sums[i] += its[i];
    }
    return TALLY_OK;
}
