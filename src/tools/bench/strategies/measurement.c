/* measurement.c — `tally bench exchange --parameters`: measures the rows of `tally bench predict`.
 *
 * The parameter server and pdADMM have no exchange apart from training.  So each row opens the run
 * of tally train, and stops it after a few steps. */

#include "comm/measurement.h"

#include "base/scalar.h"
#include "comm/subset.h"
#include "comm/transport/sim/sim.h"
#include "kernels/gemm/gemm.h"
#include "plan/method/validation.h"
#include "plan/plan.h"
#include "run/auto/auto.h"
#include "run/auto/hosts.h"
#include "run/method.h"
#include "run/plan/request.h"
#include "tools/bench/html/html.h"
#include "tools/bench/rounds.h"
#include "tools/bench/runner/runner.h"
#include "tools/bench/runner/subset.h"
#include "tools/bench/strategies/nap.h"
#include "tools/bench/strategies/table.h"
#include "tools/console/plugin/flag.h"

#include <math.h>
#include <stdio.h>

/* A worker's turns of local steps reach their full length within about two rounds. */
enum { WARMUP_ROUNDS = 3, MAX_REPEATS = 10000 };

typedef struct job {
    strategies_job strategies;
    const char *repeat_text;
    uint64_t repeats;
    bool quiet;
    bench_call call;
} job;

typedef struct bench {
    const job *job;
    tally_comm *comm;
    strategies_table table; /* complete on rank 0 */
    strategies_nap nap; /* on the hosts of the current row; zero without --compute */
    bool sleeps;        /* its trainer does */
    size_t weights, threads;
} bench;

static tally_status set_options(bench *b, const char *strategy, int ranks,
                                tally_run *run)
{
    SCOPED_SETTINGS request = {0};
    const strategies_job *j = &b->job->strategies;

    TALLY_TRY(strategies_job_request(j, strategy, ranks, &request));
    TALLY_TRY(strategies_nap_set(b->nap, &request, &b->sleeps));
    TALLY_TRY(tally_settings_check(&request, ranks, false));
    TALLY_TRY(request_hand_over(&request, run, NULL));
    run_settings(run)->job.allows_fewer_hosts = true;
    return TALLY_OK;
}

static tally_status measure_row(bench_runner *r, tally_comm *c, tally_run *run)
{
    bench *b = r->context;
    strategies_row row = {r->row->method, r->row->hosts};
    bench_account a;

    TALLY_TRY(tally_agree(c, set_options(b, row.strategy, c->size, run)));
    TALLY_TRY(tally_run_open(run, c));
    if (auto_is_idle(run)) return TALLY_OK;
    const uint64_t round = bench_rounds_of(run).period;
    /* The last round is left out, since workers run out of batches in it. */
    const uint64_t rounds = tally_min(WARMUP_ROUNDS + b->job->repeats,
                                      tally_max(run->steps / round, 2) - 1);
    const bench_extent extent = {.warmup = tally_min(WARMUP_ROUNDS, rounds / 2) * round,
                                 .steps = (rounds - 1) * round + 1,
                                 .label = c->rank == 0 && !b->job->quiet ? r->row->name
                                                                         : NULL};

    TALLY_TRY(bench_account_take(run, extent, &a));
    if (c->rank != 0) return TALLY_OK;
    row.ranks = c->size;
    row.workers = run->result.tale ? (int)run->result.tale->count : run->comm->size;
    row.payload = b->comm->nodes > 1 ? a.away / run->comm->nodes : a.bytes.training;
    row.messages = a.messages / run->comm->nodes;
    row.step = a.step;
    row.compute = a.part[BENCH_COMPUTE] + fmax(a.part[BENCH_APPLY], 0);
    row.layers = method_count_layers(&run->net);
    row.stages = strategies_count_stages(run->options, &run->net, run->comm->size);
    row.options = run->options;
    row.choice = auto_choice_of(run);
    strategies_add(&b->table, &row);
    const char *failure = strategies_nap_failure(b->nap, b->sleeps, run);

    if (b->job->strategies.compute_text && failure)
        strategies_assume(&b->table,
                          "warning: %s on %d hosts does not follow --compute: %s",
                          row.strategy, row.hosts, failure);
    b->threads = run->options->threads ? (size_t)run->options->threads
                                       : tally_gemm_thread_count();
    b->weights = tally_max(b->weights, run->f->layout.length);
    return TALLY_OK;
}

static tally_status measure_on(bench *b, int hosts)
{
    const strategies_job *j = &b->job->strategies;
    const int first = j->hosts.count ? (int)j->hosts.at[0] : hosts;

    if (j->compute_text)
        TALLY_TRY(strategies_nap_measure(b->comm, j, subset_count_ranks(b->comm, first),
                                         subset_count_ranks(b->comm, hosts), &b->nap));
    const bench_fairness once = {.rounds = 1, .quiet = true};
    __attribute__((cleanup(bench_runner_close))) bench_runner r = {
        b->comm, &b->job->call, &once, .measure = measure_row, .context = b};

    TALLY_TRY(bench_runner_open(&r, STRATEGIES_MAX));
    for (const char *const *name = j->names; *name; name++)
        bench_runner_add(&r,
                         (bench_row){.method = *name,
                                     .hosts = hosts,
                                     .is_optional = true,
                                     .record = json_object()},
                         "%s on %d %ss", *name, hosts, bench_subset_unit(b->comm));
    TALLY_TRY(bench_runner_run(&r));
    for (const bench_row *row = r.rows; row < r.rows + r.count; row++)
        if (row->failure && TALLY_FAIL(OPTION, "%s", html_text(row->failure, "reason")))
            strategies_add_failure(&b->table, &(strategies_row){row->method, hosts},
                                   html_text(row->failure, "outcome"));
    return TALLY_OK;
}

static tally_status report(bench *b)
{
    const char *compute = b->job->strategies.compute_text;

    strategies_assume_model(&b->table, b->weights);
    strategies_assume(&b->table, "compute: %s%s%s%s",
                      sim_counts_flops(b->comm) ? "counted in FLOPs" : "timed here",
                      compute ? "; sleep extends a step of one rank to " : "",
                      compute ? compute : "", compute ? " s" : "");
    json_object_set_new(b->table.result, "threads",
                        json_integer((json_int_t)b->threads));
    strategies_assume(
        &b->table, "threads: %zu per rank%s", b->threads,
        b->job->strategies.request.resolved->threads ? "" : " (see --threads)");
    if (b->comm->nodes > 1) {
        strategies_assume_links(&b->table, html_text(b->table.result, "basis"));
        strategies_assume_transport(&b->table, &b->table.network);
    } else {
        strategies_assume(
            &b->table,
            "links: none, since all ranks share one host; each rank stands for a host");
    }
    return strategies_report(&b->table);
}

static tally_status run(bench *b)
{
    const strategies_job *j = &b->job->strategies;
    tally_comm *c = b->comm;

    TALLY_TRY(tally_agree(c, bench_subset_check(c, &j->hosts)));
    TALLY_TRY(html_check(c, &b->job->call));
    TALLY_TRY(tally_agree(c, tally_comm_explore(c)));
    if (!j->hosts.count) TALLY_TRY(measure_on(b, bench_subset_hosts(c)));
    for (size_t i = 0; i < j->hosts.count; i++)
        TALLY_TRY(measure_on(b, (int)j->hosts.at[i]));
    return tally_agree(c, c->rank == 0 ? report(b) : TALLY_OK);
}

static tally_status on_rank(tally_comm *c, const void *context)
{
    const job *j = context;

    if (j->strategies.bare) sim_omit_charges(c);
    TALLY_TRY(tally_network_measure(c));
    const tally_network net = tally_network_of(c);
    bench b = {j, c,
               strategies_table_open(&j->strategies, &j->call,
                                     c->ops->spend ? "simulated" : "measured", net)};
    const tally_status status = run(&b);

    strategies_table_close(&b.table);
    return status;
}

static tally_status read_values(void *context, const settings *given)
{
    job *j = context;
    settings *request = &j->strategies.request;

    TALLY_TRY(cli_sizes_count("repeats", j->repeat_text, 1, MAX_REPEATS, &j->repeats));
    TALLY_TRY(strategies_job_read(&j->strategies, &j->call, given));
    TALLY_TRY(cli_network_simulate(&j->call.network, request));
    if (cli_network_may_simulate(request) && !j->strategies.bare)
        TALLY_TRY(cli_network_use_cpu_clock(&j->call.network, request));
    TALLY_TRY(plan_resolve(request));
    j->call.comm = request->resolved->comm;
    return bench_check_steps(request->resolved);
}

static const bench_topic topic = {
    .command = "tally bench exchange",
    .about =
        "Measures the rows of tally bench predict, by training for a few steps with each strategy.\n"
        "Takes the options of tally train. Without a launcher, the hosts are simulated.\n",
    .examples =
        "  tally launch -n 4 bench exchange --parameters 1M\n"
        "  tally bench exchange --parameters 100k --hosts 2..4 --link 1gbit,50us\n",
    .takes = bench_takes_subset_run,
    .read = read_values,
    .run = on_rank,
};

tally_status bench_strategies(cli_failure *failure, int count, char *const *words)
{
    job j = {
        .repeat_text = "10",
        .call = {&topic, failure, count, words, "auto", .network.takes_counts = true}
    };
    /* clang-format off */
    const cli_flag flags[] = {
        STRATEGIES_JOB_FLAGS(j.strategies, j.call),
        CLI_LINK_FLAGS(j.call.network),
        {.name = "compute", .text = &j.strategies.compute_text, .value = "X", .unaliased = true,
         .help = "seconds of a step on one rank, as in tally bench predict; sleep fills them"},
        {.name = "bare", .set = &j.strategies.bare,
         .help = "add no packet headers; on simulated hosts, count FLOPs and not CPU time"},
        {.name = "repeats", .text = &j.repeat_text, .value = "N",
         .help = "timed steps, or rounds of local steps (10)"},
        {.name = "quiet", .set = &j.quiet, .help = "print no progress"},
        BENCH_TIMEOUT_FLAG(&j.call.timeout_words),
        CLI_PLUGIN_FLAG,
        BENCH_LAST_FLAGS(j.call),
    };
    /* clang-format on */
    const tally_status status = bench_launch(&j.call, flags, &j);

    tally_settings_close(&j.strategies.request);
    return status;
}
