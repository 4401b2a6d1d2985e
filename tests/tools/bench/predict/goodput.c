/* Goodput by its formula, and by failures drawn one after the other. */

#include "tools/bench/predict/goodput.h"

#include "kernels/random/random.h"
#include "support/expect.h"

#include <math.h>

static uint64_t draws;

static double next_failure(double rate)
{
    return -log1p(-tally_random_uniform(1, TALLY_FOR_TESTS, 0, draws++)) / rate;
}

/* Seconds until nothing more is stopped: a failure meanwhile stops everybody anew. */
static double stopped_for(double stop, double rate)
{
    double seconds = 0, failure;

    while ((failure = next_failure(rate)) < stop)
        seconds += failure;
    return seconds + stop;
}

static double drawn(double interval, double cost, double stop, double rate)
{
    double seconds = 0, progress = 0;

    for (int i = 0; i < 300000; i++) {
        double failure;

        while ((failure = next_failure(rate)) < interval + cost)
            seconds += failure + stopped_for(stop, rate);
        seconds += interval + cost;
        progress += interval;
    }
    return progress / seconds;
}

Test(bench_goodput, is_that_of_failures_by_chance)
{
    static const double cases[][4] = {
        {10,  1,  5,  1e-3},
        {100, 10, 60, 1e-2},
        {1,   0,  30, 2e-2},
    };

    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        const double *c = cases[i];

        cr_assert(epsilon_eq(dbl, bench_goodput(c[0], c[1], c[2], c[3]),
                             drawn(c[0], c[1], c[2], c[3]), 0.02));
    }
    cr_assert(epsilon_eq(dbl, bench_goodput(9, 1, 5, 0), 0.9, 1e-12));
}

/* Young 1974: sqrt(2 cost / rate), where failures are rare. */
Test(bench_goodput, the_best_interval_is_youngs)
{
    double steps = 0;

    bench_goodput_steps(0.1, 1, 10, 1e-5, &steps);
    cr_assert(epsilon_eq(dbl, 0.1 * steps, sqrt(2 / 1e-5), 5));
}

/* arXiv:2604.21428 reports 27 and 88 % for 1.2 million simulated chips. */
Test(bench_goodput, learners_bear_what_stops_lockstep)
{
    double rate = 1.2e6 / (8760 * 3600.0), steps = 0, apart = 0;

    cr_assert(epsilon_eq(dbl, bench_goodput_steps(1, 0, 33, rate, &steps), 0.27, 0.02));
    cr_assert(
        epsilon_eq(dbl, bench_goodput_steps(1, 0, 33, rate / 8, &apart), 0.86, 0.02));
}
