/* speeds.c — what unequal speeds of the replicas mean for --strategy auto.
 *
 *     synchronous     max over r of t_r b_r / b      t_r: seconds for b samples; b_r: its share
 *     asynchronous    n / sum over r of 1 / t_r
 *
 * If the time of a step varies, a synchronous step takes the expected maximum over the replicas,
 * here over equal ones, since a plan may balance the slowest or leave it idle.
 * The variation is that of a few timed gradients, so rare delays can go unnoticed.
 * Balancing and the server make the result depend on timings, so they are offered only for a
 * difference that is too large to be noise. */

#include "run/auto/speeds.h"

#include "base/allocation.h"
#include "comm/collective/blocking.h"
#include "comm/nodes.h"
#include "comm/transport/sim/faults.h"
#include "plan/request/settings.h"
#include "run/balance/balance.h"
#include "run/config/config.h"
#include "run/internals.h"

#include <math.h>

static const double min_speedup = 1.25;
static const double min_saving = 2e-3; /* seconds in a step of real ranks */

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

tally_status auto_compare_speeds(const tally_run *run, const double *times,
                                 late_steps late, auto_speeds *result)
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
        if (!(times[r] > 0)) return TALLY_OK;
        speeds[r] = 1 / (times[r] * (1 + late.excess));
        sum += speeds[r];
        slowest = fmax(slowest, 1 / speeds[r]);
    }
    const double mean = (double)n / sum, any_late = 1 - pow(1 - late.share, (double)n);
    const double maximum = mean *
                           (1 + any_late * late.excess / fmax(late.share, 1e-9)) /
                           (1 + late.excess);

    if (tally_shares_parse(o->batch_shares, NULL) == n) {
        tally_shares_parse(o->batch_shares, ratios);
        result->given = seconds_with_shares(run, ratios, speeds, counts) / slowest;
    } else if (o->balance) {
        result->given = seconds_with_shares(run, speeds, speeds, counts) / slowest;
    }
    if (exceeds_noise(run, maximum, mean)) result->waiting = maximum / mean - 1;
    result->differ = exceeds_noise(run, fmax(maximum, slowest), mean);
    if (exceeds_noise(run, slowest, mean) && run_can_balance(run))
        result->balanced = seconds_with_shares(run, speeds, speeds, counts) / slowest;
    return TALLY_OK;
}

/* If all ranks share a host, each of them stands for one. */
static int host_of(const tally_comm *c, int rank)
{
    return c->nodes > 1 ? c->topology->node[rank] : rank;
}

/* Of several hosts with slow links only the first is known, so any later host may be one of them. */
static bool has_slow_link(tally_slow_hosts slow, int host)
{
    return slow.count == 1 ? host == slow.first : slow.count && host >= slow.first;
}

/* The host of the run's rank 0.  The files of the run are expected on the first host, so another one has
 * to be clearly faster.  Under --survive, no rank is sure to live until they could be copied there. */
static int choose_first_host(const tally_run *run, const double *times, int hosts)
{
    static const double min_gain = 1.5;
    const tally_slow_hosts slow = tally_network_of(run->comm).slow;
    int best = -1;

    if (run->comm->nodes == 1 || !run_settings(run)->job.may_move_rank_0 ||
        run_internals_of(run)->facts.survives)
        return 0;
    for (int host = 0; host < hosts; host++)
        if (!has_slow_link(slow, host) &&
            (best < 0 || (times[best] >= min_gain * times[host] &&
                          exceeds_noise(run, times[best], times[host]))))
            best = host;
    return best < 0 ? 0 : best;
}

static int site_of(const tally_comm *c, int rank)
{
    return c->topology->sites ? c->topology->sites->node[rank] : 0;
}

/* The key has the speed in its lowest 12 bits.  The search needs the rank of a simulated fault as it is. */
tally_status auto_sort_hosts(tally_run *run, double seconds)
{
    tally_comm *c = run->comm;
    const int hosts = c->nodes > 1 ? c->nodes : c->size, host = host_of(c, c->rank);
    const tally_slow_hosts slow = tally_network_of(c).slow;
    TALLY_SCOPED double *times = tally_allocate((size_t)hosts, sizeof *times);
    TALLY_SCOPED double *all = NULL;
    double fastest = (double)INFINITY, slowest = 0;

    if (!times) return TALLY_FAIL(MEMORY, "no memory for %d times", hosts);
    TALLY_TRY(tally_gather_new(c, &seconds, sizeof seconds, &all));
    for (int r = 0; r < c->size; r++)
        times[host_of(c, r)] = fmax(times[host_of(c, r)], all[r]);
    for (int h = 0; h < hosts; h++) {
        fastest = fmin(fastest, times[h]);
        slowest = fmax(slowest, times[h]);
    }
    if (!(fastest > 0) || sim_has_fault(c) ||
        !(slow.count || exceeds_noise(run, slowest, fastest)))
        return TALLY_OK;
    const int first = choose_first_host(run, times, hosts), site = site_of(c, c->rank);
    const int first_rank = c->nodes > 1 ? tally_nodes_rank(c->topology, first, 0) : 0;
    int key = site == site_of(c, first_rank) ? 0 : (1 + site) << 12;

    if (exceeds_noise(run, times[host], fastest))
        key += (int)(16 * log2(times[host] / fastest));
    if (has_slow_link(slow, host)) key += 1 << 30;
    TALLY_TRY(tally_comm_split(c, 0, host == first ? 0 : 1 + key, &run->comm));
    return tally_comm_explore(run->comm);
}
