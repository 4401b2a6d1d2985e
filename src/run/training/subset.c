/* subset.c — a fixed random subset of a split. */

#include "run/training/subset.h"

#include "base/scalar.h"
#include "kernels/random/random.h"

sample_subset run_subset(const tally_run *run, tally_split split, uint64_t max)
{
    sample_subset s = {.sampler = run->sampler, .split = split};

    s.sampler.size = 1;
    s.total = tally_sampler_share(&s.sampler, split, 0);
    s.count = tally_min(s.total, max);
    return s;
}

/* At random, since rows may be sorted by their class, or cycle through the classes. */
uint64_t run_subset_row(const sample_subset *s, uint64_t i)
{
    uint64_t row;

    if (s->count < s->total)
        i = tally_random_permute(0, TALLY_FOR_DRAWS, 0, s->total, i);
    tally_sampler_rows(&s->sampler, s->split, 0, i, 1, &row);
    return row;
}
