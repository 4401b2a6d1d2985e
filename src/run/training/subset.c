/* subset.c — a fixed random subset of a split. */

#include "run/training/subset.h"

#include "base/scalar.h"
#include "data/shards.h"
#include "data/source.h"
#include "kernels/random/random.h"

enum { MAX_RUNS = 64 }; /* of consecutive samples, in block order */

static sample_subset of_share(const tally_run *run, tally_split split, uint64_t max,
                              int rank, int size)
{
    sample_subset s = {.sampler = run->sampler, .split = split, .rank = rank};

    s.sampler.size = size;
    s.total = tally_sampler_share(&s.sampler, split, rank);
    s.count = tally_min(s.total, max);
    s.is_random = s.count < s.total;
    return s;
}

sample_subset run_subset(const tally_run *run, tally_split split, uint64_t max)
{
    return tally_sampler_order(&run->sampler)
               ? of_share(run, split, max, run->comm->rank, run->comm->size)
               : of_share(run, split, max, 0, 1);
}

sample_subset run_subset_part(const tally_run *run, tally_split split, uint64_t max,
                              const tally_comm *c)
{
    if (tally_sampler_order(&run->sampler)) {
        sample_subset own = of_share(
            run, split, tally_shard(max, c->rank, c->size).count, c->rank, c->size);

        own.min_count = max / (uint64_t)c->size;
        for (int r = 0; r < c->size; r++)
            own.min_count =
                tally_min(own.min_count, tally_sampler_share(&own.sampler, split, r));
        return own;
    }
    sample_subset s = of_share(run, split, max, 0, 1);
    const tally_span own = tally_shard(s.count, c->rank, c->size);

    s.min_count = s.count / (uint64_t)c->size;
    s.first = own.first;
    s.count = own.count;
    return s;
}

/* Evenly spaced runs of samples need few blocks. */
static uint64_t index_in_runs(const sample_subset *s, uint64_t i)
{
    const int runs = (int)tally_min(s->count, MAX_RUNS);

    return tally_shard(s->total, (int)(i % (uint64_t)runs), runs).first +
           i / (uint64_t)runs;
}

/* At random, since rows may be sorted by their class, or cycle through the classes. */
uint64_t run_subset_row(const sample_subset *s, uint64_t i)
{
    uint64_t row;

    i += s->first;
    if (s->is_random)
        i = tally_sampler_order(&s->sampler)
                ? index_in_runs(s, i)
                : tally_random_permute(0, TALLY_FOR_DRAWS, 0, s->total, i);
    tally_sampler_rows(&s->sampler, s->split, s->rank, i, 1, &row);
    return row;
}
