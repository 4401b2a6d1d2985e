#include "base/shares/shares.h"

#include "support/expect.h"

#include <math.h>

enum { WORKERS = 3, BLOCKS = 9, TOTAL = 20, TRIALS = 200 };

static double next_random(uint32_t *state)
{
    *state = *state * 1664525U + 1013904223U;
    return 1 + (*state >> 24);
}

static double slowest(const double *speeds, double a, double b, double c)
{
    return fmax(a / speeds[0], fmax(b / speeds[1], c / speeds[2]));
}

Test(shares, counts_that_add_up_are_kept)
{
    double speeds[WORKERS];
    uint64_t counts[WORKERS];

    cr_assert(eq(sz, tally_shares_parse("1x12x7", speeds), WORKERS));
    tally_shares_divide(&(tally_items){TOTAL, WORKERS, 1}, speeds, counts);
    cr_assert(counts[0] == 1 && counts[1] == 12 && counts[2] == 7);
}

Test(shares, no_division_within_the_bounds_is_faster)
{
    static const uint64_t max[WORKERS] = {7, 12, TOTAL};
    uint32_t state = 1;

    for (int trial = 0; trial < TRIALS; trial++) {
        double speeds[WORKERS];
        uint64_t n[WORKERS];

        for (size_t r = 0; r < WORKERS; r++)
            speeds[r] = next_random(&state);
        tally_shares_divide(&(tally_items){TOTAL, WORKERS, 2, max}, speeds, n);
        const double time = slowest(speeds, (double)n[0], (double)n[1], (double)n[2]);

        cr_assert(eq(u64, n[0] + n[1] + n[2], TOTAL));
        for (size_t r = 0; r < WORKERS; r++)
            cr_assert(n[r] >= 2 && n[r] <= max[r]);
        for (unsigned a = 2; a <= max[0]; a++)
            for (unsigned b = 2; b <= max[1] && a + b + 2 <= TOTAL; b++)
                cr_assert(time <= slowest(speeds, a, b, TOTAL - a - b));
    }
}

static double time_of_cut(const double *sums, const double *speeds, size_t a, size_t b)
{
    return slowest(speeds, sums[a], sums[b] - sums[a], sums[BLOCKS] - sums[b]);
}

Test(shares, no_cut_is_faster)
{
    uint32_t state = 2;

    for (int trial = 0; trial < TRIALS; trial++) {
        double speeds[WORKERS], sums[BLOCKS + 1] = {0};
        size_t first[WORKERS + 1];

        for (size_t s = 0; s < WORKERS; s++)
            speeds[s] = next_random(&state);
        for (size_t i = 0; i < BLOCKS; i++)
            sums[i + 1] = sums[i] + next_random(&state);
        expect_ok(tally_shares_cut(sums, BLOCKS, speeds, WORKERS, first));
        cr_assert(first[0] == 0 && first[WORKERS] == BLOCKS);
        for (size_t s = 0; s < WORKERS; s++)
            cr_assert(first[s] < first[s + 1]);
        for (size_t a = 1; a < BLOCKS; a++)
            for (size_t b = a + 1; b < BLOCKS; b++)
                cr_assert(time_of_cut(sums, speeds, first[1], first[2]) <=
                          time_of_cut(sums, speeds, a, b));
    }
}
