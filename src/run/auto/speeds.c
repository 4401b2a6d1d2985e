/* speeds.c — what unequal speeds of the replicas mean for --strategy auto.
 *
 *     synchronous     max over r of t_r b_r / b      t_r: seconds for b samples; b_r: its share
 *     asynchronous    n / sum over r of 1 / t_r
 *
 * Balancing and the server make the result depend on timings, so they are offered only for a
 * difference that is too large to be noise. */

#include "run/auto/speeds.h"

#include "base/declaration.h"
#include "comm/transport/sim/sim.h"
#include "run/balance/balance.h"
#include "run/config/config.h"
#include "run/config/precedence.h"
#include "run/plan/mode.h"

#include <math.h>
#include <string.h>

static const double min_speedup = 1.25;
static const double min_saving = 2e-3; /* seconds in a step of real ranks */

/* --balance in either sense, or given shares, are the user's answer to unequal speeds. */
static bool is_open(const tally_run *run)
{
    const tally_config *o = run->options;

    return o->recipe != RECIPE_FIXED && !run->objective && o->pipeline == 1 &&
           run->comm->nodes > 1 && !tally_config_says(run, "balance") &&
           strcmp(o->batch_shares, "none") == 0 &&
           !tally_provides(&run->comm->ops->about, NULL, "virtual_ranks");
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

tally_status auto_compare_speeds(const tally_run *run, const double *seconds,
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
        if (!(seconds[r] > 0)) return TALLY_OK;
        speeds[r] = 1 / seconds[r];
        sum += speeds[r];
        slowest = fmax(slowest, seconds[r]);
    }
    const double mean = (double)n / sum;

    if (tally_shares_parse(o->batch_shares, NULL) == n) {
        tally_shares_parse(o->batch_shares, ratios);
        result->given = seconds_with_shares(run, ratios, speeds, counts) / slowest;
    } else if (o->balance) {
        result->given = seconds_with_shares(run, speeds, speeds, counts) / slowest;
    }
    if (!is_open(run) || slowest < min_speedup * mean ||
        (!sim_counts_flops(run->comm) && slowest - mean < min_saving))
        return TALLY_OK;
    if (run_can_balance(run))
        result->balanced = seconds_with_shares(run, speeds, speeds, counts) / slowest;
    if (!tally_config_says(run, "consistency") &&
        !tally_settings_winner(run->config, "trainer"))
        result->asynchronous = mean / slowest;
    return TALLY_OK;
}
