/* request.c — the arguments of `tally bench scaling`: host counts, options and the simulator. */

#include "tools/bench/scaling/request.h"

#include "run/health/reproducibility.h"
#include "tools/bench/compare.h"
#include "tools/bench/predict/methods.h"
#include "tools/bench/runner/subset.h"

#include <string.h>

/* ---- host counts ---- */

static tally_status read_hosts(const cli_network *n, cli_sizes *hosts)
{
    TALLY_TRY(cli_network_hosts(n, hosts));
    if (hosts->at[0] > 1 && hosts->count == CLI_SIZES_MOST)
        return TALLY_FAIL(OPTION, "--hosts: more than %d counts", CLI_SIZES_MOST);
    if (hosts->at[0] > 1) hosts->at[hosts->count++] = 1;
    cli_sizes_sort(hosts);
    if (hosts->count > 1) return TALLY_OK;
    return TALLY_FAIL(
        OPTION, "--hosts %s leaves nothing to compare; add a count above 1", n->hosts);
}

tally_status scaling_request_hosts(const scaling_request *r, const tally_comm *c,
                                   cli_sizes *hosts)
{
    const size_t all = (size_t)bench_subset_hosts(c);

    if (all == 1)
        return TALLY_FAIL(
            OPTION,
            "one rank leaves nothing to compare; start several with tally launch -n 2, "
            "or run tally bench scaling by itself to simulate them");
    *hosts = r->hosts;
    TALLY_TRY(bench_subset_check(c, hosts));
    if (hosts->count) return TALLY_OK;
    for (size_t n = 1; n < all; n *= 2)
        hosts->at[hosts->count++] = n;
    hosts->at[hosts->count++] = all;
    return TALLY_OK;
}

/* ---- the runs ---- */

static bool is_plain_option(const char *name)
{
    return bench_methods_share(name) || !strcmp(name, "trainer.flops") ||
           !strcmp(name, "trainer.nap");
}

static tally_status open_candidate(scaling_request *r, const char *entry,
                                   bool (*keeps)(const char *name), bench_candidate *x)
{
    TALLY_TRY(bench_candidate_read(x, &r->call, entry));
    SCOPED_SETTINGS all = x->given;

    x->given = (settings){0};
    TALLY_TRY(tally_settings_copy(&x->given, &all, keeps));
    if (cli_network_may_simulate(&x->given))
        TALLY_TRY(cli_network_use_cpu_clock(&r->call.network, &x->given));
    bench_candidate_resolve(x, &r->call, true);
    TALLY_TRY(x->refusal);
    const tally_config *o = x->given.resolved;

    if (o->out || o->trace || o->ranks || o->guard) /* from a run file or --baseline */
        return TALLY_FAIL(
            OPTION, "tally bench scaling does not use output, trace, ranks or guard");
    return run_check_reproducible(&x->given);
}

tally_status scaling_request_read(void *request, const settings *given)
{
    scaling_request *r = request;
    cli_network *network = &r->call.network;

    TALLY_TRY(bench_fairness_read(&r->fairness));
    network->takes_counts = true;
    if (!network->hosts && cli_network_may_simulate(given) &&
        !cli_network_gives_key(given, "ranks"))
        network->hosts = "2,4,16";
    if (network->hosts) TALLY_TRY(read_hosts(network, &r->hosts));
    if (r->baseline_text) TALLY_TRY(bench_compare_check_baseline(r->baseline_text));
    TALLY_TRY(open_candidate(r, NULL, NULL, &r->job));
    r->job.given.job.allows_fewer_hosts = true;
    /* One host trains without the method, unless the other options depend on it. */
    if (!r->baseline_text &&
        (tally_settings_given(given, "strategy") ||
         !tally_settings_given(given, "trainer")) &&
        !open_candidate(r, NULL, is_plain_option, &r->baseline))
        return TALLY_OK;
    bench_candidate_close(&r->baseline);
    r->baseline = (bench_candidate){0};
    return open_candidate(r, r->baseline_text, NULL, &r->baseline);
}
