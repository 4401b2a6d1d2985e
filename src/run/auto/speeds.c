/* speeds.c — what unequal speeds of the replicas mean for --strategy auto.
 *
 *     synchronous     max over r of t_r b_r / b      t_r: seconds for b samples; b_r: its share
 *     asynchronous    n / sum over r of 1 / t_r
 *
 * If the time of a step varies, a synchronous step takes the expected maximum over the replicas.
 * The variation is that of a few timed gradients, so rare delays can go unnoticed.
 * Balancing and the server make the result depend on timings, so they are offered only for a
 * difference that is too large to be noise. */

#include "run/auto/speeds.h"

#include "base/allocation.h"
#include "comm/transport/sim/sim.h"
#include "run/balance/balance.h"

#include <math.h>

static const double min_speedup = 1.25;
static const double min_saving = 2e-3; /* seconds in a step of real ranks */

double step_times_mean(step_times t)
{
    return t.usual + t.late_share * (t.late - t.usual);
}

static double expected_maximum(const step_times *times, size_t n)
{
    double usual = 0, late = 0, shares = 0, none_late = 1;

    for (const step_times *t = times; t < times + n; t++) {
        usual = fmax(usual, t->usual);
        late += t->late_share * t->late;
        shares += t->late_share;
        none_late *= 1 - t->late_share;
    }
    return shares > 0 ? usual + (1 - none_late) * fmax(late / shares - usual, 0)
                      : usual;
}

static bool exceeds_noise(const tally_run *run, double longer, double shorter)
{
    return longer >= min_speedup * shorter &&
           (sim_counts_flops(run->comm) || longer - shorter >= min_saving);
}

/* counts: workspace for a value per replica. */
static double seconds_with_shares(const tally_run *run, const double *ratios,
                                  const double *speeds, uint64_t *counts)
{
    const tally_config *o = run->options;
    const size_t n = (size_t)run->workers;
    const uint64_t batch =
        o->accumulate ? o->batch * o->accumulate : run->source.train_count / n;
    const tally_items samples = {
        .total = n * batch, .workers = n, .min = run_min_share(run)};
    double seconds = 0;

    if (batch <= samples.min) return 0;
    tally_shares_divide(&samples, ratios, counts);
    for (size_t r = 0; r < n; r++)
        seconds = fmax(seconds, (double)counts[r] / (double)batch / speeds[r]);
    return seconds;
}

tally_status auto_compare_speeds(const tally_run *run, const step_times *times,
                                 auto_speeds *result)
{
    const tally_config *o = run->options;
    const size_t n = (size_t)run->workers;
    TALLY_SCOPED_ARENA arena = {0};
    double *speeds = tally_arena_allocate(&arena, n, sizeof *speeds);
    double *ratios = tally_arena_allocate(&arena, n, sizeof *ratios);
    uint64_t *counts = tally_arena_allocate(&arena, n, sizeof *counts);
    double sum = 0, slowest = 0;

    TALLY_TRY(tally_arena_check(&arena, "%zu speeds", n));
    *result = (auto_speeds){0};
    for (size_t r = 0; r < n; r++) {
        if (!(times[r].usual > 0)) return TALLY_OK;
        speeds[r] = 1 / step_times_mean(times[r]);
        sum += speeds[r];
        slowest = fmax(slowest, 1 / speeds[r]);
    }
    const double mean = (double)n / sum, maximum = expected_maximum(times, n);

    if (tally_shares_parse(o->batch_shares, NULL) == n) {
        tally_shares_parse(o->batch_shares, ratios);
        result->given = seconds_with_shares(run, ratios, speeds, counts) / slowest;
    } else if (o->balance) {
        result->given = seconds_with_shares(run, speeds, speeds, counts) / slowest;
    }
    if (exceeds_noise(run, maximum, slowest)) result->waiting = maximum / slowest - 1;
    result->differ = exceeds_noise(run, fmax(maximum, slowest), mean);
    if (exceeds_noise(run, slowest, mean) && run_can_balance(run))
        result->balanced = seconds_with_shares(run, speeds, speeds, counts) / slowest;
    return TALLY_OK;
}
