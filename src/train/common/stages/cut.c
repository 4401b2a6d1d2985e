/* cut.c — cuts a chain of layers into stages by cost and speed. */

#include "train/common/stages/cut.h"

#include "base/allocation.h"
#include "base/shares/shares.h"

#include <math.h>

/* Of the optimal cuts at equal speeds, selects that with the longest early stages.  Stored
 * pdADMM runs depend on this choice. */
static void fill_from_front(const double *sums, size_t stages, size_t *first)
{
    double bound = 0;

    for (size_t s = 0; s < stages; s++)
        bound = fmax(bound, sums[first[s + 1]] - sums[first[s]]);
    for (size_t s = 1; s < stages; s++) {
        const size_t latest = first[stages] - (stages - s);

        first[s] = first[s - 1] + 1;
        while (first[s] < latest && sums[first[s] + 1] - sums[first[s - 1]] <= bound)
            first[s]++;
    }
}

tally_status stage_cut(const double *costs, size_t layers, const double *speeds,
                       size_t stages, size_t *first)
{
    TALLY_SCOPED_ARENA arena = {0};
    double *sums = tally_arena_allocate(&arena, layers + 1, sizeof *sums);

    TALLY_TRY(tally_arena_check(&arena, "the costs of %zu layers", layers));
    for (size_t i = 0; i < layers; i++)
        sums[i + 1] = sums[i] + costs[i];
    TALLY_TRY(tally_shares_cut(sums, layers, speeds, stages, first));
    if (!speeds) fill_from_front(sums, stages, first);
    return TALLY_OK;
}
