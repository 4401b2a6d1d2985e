/* in_order.c — sums in rank order, whose bits do not depend on the algorithm. */

#include "comm/collective/in_order.h"

#include "base/scalar.h"
#include "kernels/vector/ranges.h"

#include <string.h>

enum { BLOCK = 1024 }; /* values added at a time, in the first cache */

typedef struct terms {
    const void *const *each;
    int size;
    tally_real *to, *also;
} terms;

/* Works in blocks, because the result overwrites this rank's own input. */
static void sum_range(const void *context, size_t begin, size_t end)
{
    const terms *t = context;
    const void *const *each = t->each;
    const int size = t->size;
    const tally_real *first = each[0], *second = each[size > 1];
    tally_real sum[BLOCK];

    for (size_t at = begin; at < end; at += BLOCK) {
        const size_t count = tally_min(end - at, BLOCK);

        if (size == 1)
            memcpy(sum, first + at, count * sizeof *sum);
        else
            for (size_t i = 0; i < count; i++)
                sum[i] = first[at + i] + second[at + i];
        for (int r = 2; r < size; r++)
            tally_add_to(sum, (const tally_real *)each[r] + at, count);
        memcpy(t->to + at, sum, count * sizeof *sum);
        if (t->also) memcpy(t->also + at, sum, count * sizeof *sum);
    }
}

void tally_sum_in_order(const void *const *each, int size, size_t n, tally_real *to,
                        tally_real *also)
{
    tally_share_range(n, (size_t)size, sum_range, &(terms){each, size, to, also});
}

tally_status tally_add_in_order(void *comm, const void *const *inputs, size_t first,
                                size_t units, void *result)
{
    (void)first;
    tally_sum_in_order(inputs, ((const tally_comm *)comm)->size, units, result, NULL);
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
