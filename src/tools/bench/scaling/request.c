/* request.c — the arguments of `tally bench scaling`: host counts, options and the simulator. */

#include "tools/bench/scaling/request.h"

#include "base/declaration.h"
#include "base/option.h"
#include "base/spec/pairs.h"
#include "base/text.h"
#include "comm/network.h"
#include "comm/transport/mpi/launcher.h"
#include "comm/transport/sim/sim.h"
#include "run/auto/hosts.h"
#include "run/auto/options.h"
#include "run/config/names.h"
#include "run/config/precedence.h"
#include "run/health/reproducibility.h"
#include "tools/bench/compare.h"
#include "tools/bench/scaling/subset.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { MAX_ROUNDS = 1000, MAX_HOSTS = 1 << 20, MAX_SIMULATED_RANKS = 4096 };

bool scaling_takes(const char *option)
{
    return !tally_config_field_is_of(option, "out trace ranks guard");
}

/* ---- host counts ---- */

static tally_status read_hosts(const char *text, cli_sizes *hosts)
{
    cli_sizes given = {0};

    TALLY_TRY(cli_sizes_counts("hosts", text, 1, MAX_HOSTS, &given));
    *hosts = (cli_sizes){1, {1}};
    for (;;) {
        size_t next = SIZE_MAX;

        for (size_t i = 0; i < given.count; i++)
            if (given.at[i] > hosts->at[hosts->count - 1] && given.at[i] < next)
                next = given.at[i];
        if (next == SIZE_MAX) break;
        if (hosts->count == CLI_SIZES_MOST)
            return TALLY_FAIL(OPTION, "--hosts: more than %d counts", CLI_SIZES_MOST);
        hosts->at[hosts->count++] = next;
    }
    if (hosts->count > 1) return TALLY_OK;
    return TALLY_FAIL(
        OPTION, "--hosts %s leaves nothing to compare; add a count above 1", text);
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
    if (hosts->count && hosts->at[hosts->count - 1] > all)
        return TALLY_FAIL(OPTION, "--hosts %s: the job has only %zu %ss", r->host_text,
                          all, bench_subset_unit(c));
    if (hosts->count) return TALLY_OK;
    for (size_t n = 1; n < all; n *= 2)
        hosts->at[hosts->count++] = n;
    hosts->at[hosts->count++] = all;
    return TALLY_OK;
}

/* ---- the simulator ---- */

static const char *comm_of(const tally_run *run)
{
    const setting *given =
        run->config ? tally_settings_winner(run->config, "comm") : NULL;

    return given ? given->value : "auto";
}

static bool is_simulated(const tally_run *run)
{
    if (strcmp(comm_of(run), "auto") == 0) return !tally_launcher_present(getenv);
    return tally_spec_provides(&tally_comm_family, comm_of(run), "simulated_ranks");
}

/* Whether a key of the communicator is given: as --comm.KEY, or within --comm. */
static bool gives_key(const tally_run *run, const char *key)
{
    char name[32];

    snprintf(name, sizeof name, "comm.%s", key);
    return tally_config_says(run, name) || tally_spec_has_key(comm_of(run), key);
}

static tally_status set_link(tally_run *run, const char *text)
{
    tally_link_cost link;
    char value[32];

    if (gives_key(run, "alpha") || gives_key(run, "beta"))
        return TALLY_FAIL(OPTION, "give either --link, or alpha and beta of --comm");
    TALLY_TRY(tally_link_cost_parse("link", text, &link));
    snprintf(value, sizeof value, "%.15g", link.alpha);
    TALLY_TRY(tally_run_set(run, "comm.alpha", value));
    snprintf(value, sizeof value, "%.15g", link.beta);
    return tally_run_set(run, "comm.beta", value);
}

static tally_status set_simulator(const scaling_request *r, tally_run *run)
{
    if (strcmp(comm_of(run), "auto") == 0) TALLY_TRY(tally_run_set(run, "comm", "sim"));
    if (!gives_key(run, "clock")) TALLY_TRY(tally_run_set(run, "comm.clock", "cpu"));
    return r->link_text ? set_link(run, r->link_text) : TALLY_OK;
}

/* Gives the simulator the ranks of the largest host count. */
static tally_status size_simulator(scaling_request *r)
{
    const tally_about *about;
    void *options;

    if (!r->hosts.count) TALLY_TRY(read_hosts("2,4,16", &r->hosts));
    TALLY_TRY(tally_family_open(&tally_comm_family, r->call.comm, &about, &options));
    sim *o = options;

    o->ranks = r->hosts.at[r->hosts.count - 1] * (o->node ? o->node : 1);
    const tally_status status =
        o->ranks > MAX_SIMULATED_RANKS
            ? TALLY_FAIL(OPTION,
                         "--hosts needs %zu ranks, but the simulator has at most %d",
                         (size_t)o->ranks, MAX_SIMULATED_RANKS)
            : tally_spec_print(about, options, r->comm, sizeof r->comm);

    tally_options_close(about, options);
    r->call.comm = r->comm;
    return status;
}

/* ---- the runs ---- */

static tally_status open_candidate(scaling_request *r, const char *entry,
                                   bench_candidate *x)
{
    TALLY_TRY(bench_candidate_read(x, &r->call, entry));
    if (is_simulated(&x->given)) TALLY_TRY(set_simulator(r, &x->given));
    TALLY_TRY(bench_candidate_resolve(x, &r->call, true));
    TALLY_TRY(x->refusal);
    const tally_config *o = x->given.options;

    if (o->out || o->trace || o->ranks || o->guard) /* from a run file or --baseline */
        return TALLY_FAIL(
            OPTION, "tally bench scaling does not use output, trace, ranks or guard");
    return run_check_reproducible(&x->given);
}

tally_status scaling_request_read(void *request, const tally_run *given)
{
    scaling_request *r = request;
    const bool simulates = is_simulated(given);

    TALLY_TRY(cli_sizes_count("rounds", r->round_text, 1, MAX_ROUNDS, &r->rounds));
    TALLY_TRY(bench_fairness_read(&r->fairness));
    r->fairness.rounds = r->rounds;
    r->fairness.quiet = r->quiet;
    if (r->host_text) TALLY_TRY(read_hosts(r->host_text, &r->hosts));
    if (r->link_text && !simulates)
        return TALLY_FAIL(OPTION,
                          "--link describes simulated links, but these ranks are real");
    if (r->baseline_text) TALLY_TRY(bench_compare_check_baseline(r->baseline_text));
    TALLY_TRY(open_candidate(r, NULL, &r->job));
    auto_allow_fewer_hosts(&r->job.given);
    /* --strategy auto is compared with the defaults, whose quality it is to keep. */
    const bool is_auto = !r->baseline_text && auto_is_requested(given);

    TALLY_TRY(
        open_candidate(r, is_auto ? "allreduce" : r->baseline_text, &r->baseline));
    return simulates && !gives_key(given, "ranks") ? size_simulator(r) : TALLY_OK;
}

void scaling_request_close(scaling_request *r)
{
    bench_candidate_close(&r->job);
    bench_candidate_close(&r->baseline);
}
