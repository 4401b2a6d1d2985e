/* predict.c — `tally bench predict`: a step of every exchange on ranks that are not
 * there.
 *
 * What a step is made of: step.c.  What is measured, unless it is given: the computing
 * of one rank (plan.c), and the links.
 *
 * With --scaling weak each rank has a batch, so that n ranks work off n batches in a
 * step; with strong they share one.  Ranks pay when more samples a second come of them
 * than of fewer. */

#include "tools/bench/predict/predict.h"

#include "base/digits.h"
#include "base/text.h"
#include "comm/measurement.h"
#include "comm/transport/sim/sim.h"
#include "kernels/machine/simulated_team.h"
#include "kernels/machine/topology.h"
#include "plan/method/auto_options.h"
#include "plan/request/names.h"
#include "plan/request/settings.h"
#include "tools/bench/html/html.h"
#include "tools/console/json.h"
#include "tools/console/plugin/flag.h"
#include "tools/console/words.h"

#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static tally_status measure_net(bench_predictor *b)
{
    const bench_request *j = b->job;
    bench_cluster *c = b->clusters;

    for (size_t k = 0; j->net_words && k < j->link_count; k++, c++) {
        *c = (bench_cluster){(int)j->nets[k].node, &j->nets[k],
                             .name = j->link_count > 1 ? j->link_words[k] : NULL};
        const tally_network two_hosts = bench_network_of(c, 2 * c->node + !c->node);

        /* A measured or simulated bandwidth is that of the payload already. */
        if (j->link_words[k] && j->stages == 1)
            c->headers = strategies_wire_bytes(&j->strategies, &two_hosts, 1, 0) - 1;
    }
    if (j->net_words) return TALLY_OK;
    if (b->comm->nodes <= 1)
        return TALLY_FAIL(
            OPTION,
            "%s; describe the links with --link 10gbit,25us, or start on several hosts",
            b->comm->size == 1 ? "one rank has no links to measure"
                               : "all ranks are on one host");
    TALLY_TRY(tally_network_measure_all(b->comm, &c->measured));
    c->node =
        j->ranks_per_host ? (int)j->ranks_per_host : tally_ranks_per_node(&c->measured);
    return TALLY_OK;
}

/* ---- what is printed ---- */

static tally_status print_json(bench_predictor *b)
{
    return bench_print_json(
        json_pack("{s:s s:I s:f s:f s:f s:f s:f s:f s:i s:s s:I s:s s:O* s:o s:O s:O}",
                  "bench", "predict", "weights", (json_int_t)b->plan.job.sizes.weights,
                  "batch", b->plan.batch, "compute_ms", 1e3 * b->plan.compute,
                  "compute_gflop", b->plan.load.flops / 1e9, "compute_mb",
                  (b->plan.load.sample_bytes + b->plan.load.weight_bytes) / 1e6,
                  "product_gflop_per_s", b->plan.core.products / 1e9, "memory_gb_per_s",
                  b->plan.core.memory / 1e9, "ranks_a_node", b->clusters->node,
                  "scaling", b->plan.strong ? "strong" : "weak", "threads",
                  (json_int_t)b->plan.threads, "transport",
                  html_text(b->strategies.result, "transport"), "gpu",
                  json_object_get(b->strategies.result, "gpu"), "links",
                  bench_describe_links(b), "notes", b->notes, "plans", b->plans),
        &b->table);
}

static tally_status report(bench_predictor *b)
{
    cli_style style = b->job->call.style;

    if (style == CLI_TEXT) strategies_print_assumptions(&b->strategies);
    bench_forecast_write(b, style);
    if (style == CLI_JSON) return print_json(b);
    if (style == CLI_TEXT) putchar('\n');
    for (size_t i = 0; i < json_array_size(b->notes) && style == CLI_TEXT; i++)
        puts(json_string_value(json_array_get(b->notes, i)));
    return TALLY_OK;
}

/* ---- the whole ---- */

static cli_sizes ranks_of(const bench_predictor *b)
{
    const bench_request *j = b->job;
    const bench_cluster *c = b->clusters;
    cli_sizes n = j->strategies.hosts;

    if (j->ranks.count) return j->ranks;
    if (!n.count && j->stages > 1) return (cli_sizes){1, {j->stages}};
    if (!n.count && !j->has_strategies)
        return (cli_sizes){
            4, {8, 64, 512, 4096}
        };
    if (!n.count)
        n = c->given ? (cli_sizes){3, {4, 16, 64}} : (cli_sizes){1, {(size_t)c->measured.nodes}};
    for (size_t *count = n.at; count < n.at + n.count; count++)
        *count = *count == (size_t)c->measured.nodes && !j->ranks_per_host
                     ? (size_t)c->measured.ranks
                     : *count * (size_t)(c->node ? c->node : 1);
    return n;
}

/* Only the hosts of this job may have unequal numbers of ranks. */
static tally_status choose_ranks(bench_predictor *b)
{
    const size_t node = (size_t)b->clusters->node, stages = b->job->stages;

    b->ranks = ranks_of(b);
    for (const size_t *n = b->ranks.at; n < b->ranks.at + b->ranks.count; n++) {
        if (*n > BENCH_MAX_RANKS)
            return TALLY_FAIL(OPTION, "%zu ranks are more than %d", *n,
                              BENCH_MAX_RANKS);
        if (*n % stages)
            return TALLY_FAIL(OPTION, "ranks=%zu is not a multiple of --pipeline %zu",
                              *n, stages);
        if (node && *n > node && *n % node && *n != (size_t)b->clusters->measured.ranks)
            return TALLY_FAIL(
                OPTION, "ranks=%zu is not a multiple of %zu ranks per host", *n, node);
    }
    b->base_ranks = bench_largest_network(b, 0).nodes > 1 ? b->clusters->node : 1;
    return TALLY_OK;
}

static tally_status check_given_method(const bench_predictor *b)
{
    for (size_t i = 0; i < b->ranks.count; i++)
        TALLY_TRY(bench_steps_check(&b->plan, b->clusters, (int)b->ranks.at[i]));
    return TALLY_OK;
}

/* Threads that this machine has no cores for are simulated, as is a given memory bandwidth. */
static bench_given describe_rank(const bench_predictor *b)
{
    const bench_request *j = b->job;
    const sim node = {.ranks = b->ranks.at[0],
                      .node = (uint64_t)b->clusters->node,
                      .memory_bandwidth =
                          j->net_words ? j->nets->memory_bandwidth : (double)NAN};
    bench_given given = j->given;

    given.is_elsewhere = j->net_words || b->comm->ops->spend;
    given.max_memory = sim_memory_bandwidth(&node);
    if (!isnan(node.memory_bandwidth) ||
        j->strategies.request.resolved->threads > tally_topology_cpus(1))
        simulated_team_set(given.max_memory);
    return given;
}

static tally_status run(bench_predictor *b)
{
    tally_comm *c = b->comm;

    TALLY_TRY(html_check(c, &b->job->call));
    TALLY_TRY(tally_agree(c, measure_net(b)));
    TALLY_TRY(tally_agree(c, choose_ranks(b)));
    if (c->rank == 0 && b->job->net_words && strstr(b->job->net_words, "tcp_headers"))
        fputs("tally: warning: --net: tcp_headers has no effect on a prediction\n",
              stderr);
    b->plan.methods.skips_search = b->job->failure_model.between > 0;
    TALLY_TRY(tally_agree(c, bench_methods_open(&b->plan.methods, b->job->options,
                                                &b->job->strategies.request)));
    const bench_given given = describe_rank(b);

    if (b->job->has_strategies) {
        b->plan.strategies = &b->job->strategies;
        b->plan.first_timings = &b->first_timings;
    }
    TALLY_TRY(bench_plan_measure(c, b->job->options, &given, &b->plan));
    if (b->job->stages == 1)
        TALLY_TRY(tally_agree(
            c, bench_plan_fix_batch(&b->plan, b->clusters, (int)b->ranks.at[0])));
    b->strategies = strategies_table_open(&b->job->strategies, &b->job->call,
                                          "predicted", bench_largest_network(b, 0));
    if (b->job->stages == 1)
        strategies_assume_model(&b->strategies, b->plan.job.sizes.weights);
    bench_assume(b, &b->strategies);
    if (b->job->stages > 1) return c->rank == 0 ? bench_predict_pipeline(b) : TALLY_OK;
    b->one_host = bench_plain_step(&b->plan, b->clusters, b->base_ranks);
    if (!b->job->shows_all)
        return c->rank == 0 ? bench_predict_strategies(b) : TALLY_OK;
    TALLY_TRY(tally_agree(c, check_given_method(b)));
    return c->rank == 0 ? report(b) : TALLY_OK;
}

static tally_status on_rank(tally_comm *c, const void *context)
{
    bench_predictor b = {
        .job = context, .comm = c, .notes = json_array(), .plans = json_array()};
    tally_status status = run(&b);

    json_decref(b.notes);
    json_decref(b.plans);
    cli_table_close(&b.table);
    strategies_table_close(&b.strategies);
    bench_plan_close(&b.plan);
    return status;
}

/* ---- words ---- */

/* It predicts every exchange, on equal hosts. */
static bool takes(const char *name)
{
    if (strcmp(name, "strategy") == 0 || strcmp(name, "exchange.back") == 0)
        return true;
    return bench_takes_run(name) && strncmp(name, "exchange", 8) != 0 &&
           !tally_config_field_is_of(name, "balance batch_shares pipeline_shares");
}

/* --compression sets the exchange if it names one, such as powersgd.  A run file may set that of its strategy. */
static tally_status check_exchange(const settings *request)
{
    const setting *x = tally_settings_winner(request, "exchange");

    if (!x) return TALLY_OK;
    if (x->origin != TALLY_FROM_FILE)
        return TALLY_FAIL(
            OPTION,
            "--compression %s selects an exchange, but tally bench predict "
            "compares all exchanges; --factors sets the rank of powersgd",
            x->value);
    if (tally_settings_given(request, "strategy")) return TALLY_OK;
    return TALLY_FAIL(
        OPTION,
        "%s selects an exchange, but tally bench predict compares the strategies; "
        "remove that line, or give its --strategy",
        x->where);
}

static bool is_predicted(const char *name)
{
    return !tally_config_field_is_of(name, "out trace ranks");
}

/* A run file also says what its run writes, which a prediction leaves out. */
static tally_status copy_job(const bench_request *j, const settings *given,
                             settings *request)
{
    static const char *const intervals[] = {"log_every", "checkpoint_every", "guard"};

    TALLY_TRY(tally_settings_copy(request, given, is_predicted));
    for (size_t i = 0; i < (j->failure_flags.failures ? 1 : 3); i++) {
        const setting *x = tally_settings_winner(given, intervals[i]);

        if (x && x->origin == TALLY_FROM_FILE)
            TALLY_TRY(tally_settings_set(request, intervals[i], "0"));
    }
    return TALLY_OK;
}

static tally_status describe_measured_run(bench_request *j)
{
    j->options = strategies_job_options(&j->strategies);
    if (!j->options) return TALLY_FAIL(OPTION, "%s", tally_error_sentence());
    bench_call_adopt(&j->call, j->options);
    return TALLY_OK;
}

/* The hosts of a --link have the clocks of the simulator. */
static tally_status select_clock(const bench_request *j, settings *request)
{
    const setting *comm = tally_settings_winner(request, "comm");
    const bool has_key = cli_network_gives_key(request, "clock") ||
                         cli_network_gives_key(request, "tcp_byte") ||
                         cli_network_gives_key(request, "tcp_message");

    if (!cli_network_may_simulate(request) ||
        (comm && strcmp(comm->value, "auto") != 0) ||
        (!has_key && (!j->call.network.link || j->strategies.compute_text)))
        return TALLY_OK;
    return tally_settings_set(request, "comm", "sim:ranks=1");
}

static tally_status read_values(void *context, const settings *given)
{
    bench_request *j = context;
    SCOPED_SETTINGS request = {0};

    j->call.network.link = j->link_words[0];
    TALLY_TRY(check_exchange(given));
    TALLY_TRY(copy_job(j, given, &request));
    TALLY_TRY(select_clock(j, &request));
    TALLY_TRY(strategies_job_read(&j->strategies, &j->call, &request));
    TALLY_TRY(describe_measured_run(j));
    TALLY_TRY(bench_request_read(j));
    if (auto_is_requested(given) && (j->stages > 1 || j->failure_model.between > 0))
        return TALLY_FAIL(
            OPTION,
            "--strategy auto is not predicted with --pipeline or --failures; see its choice with tally train --dry-run --comm sim");
    return TALLY_OK;
}

static const bench_topic topic = {
    .command = "tally bench predict",
    .about =
        "Predicts the bytes and the time of a training step with allreduce, vote, async and pdadmm,\n"
        "for each number of hosts and each --link. Without one, it measures the links and TCP's CPU time\n"
        "between the hosts of its job. Takes the run file and the options of tally train; --strategy\n"
        "selects one row. tally bench exchange measures the same rows.\n\n" STRATEGIES_LEGEND
        "\n"
        "With --all, or without --parameters and --hosts, it lists every method and algorithm, and the\n"
        "plan of --strategy auto. With --pipeline it simulates the stages of a model of any size.\n"
        "\n"
        "With --pcie, each rank has a GPU that takes --compute for a step. The rows are then the strategies\n"
        "of a PyTorch program, and nccl: the predicted time of DDP with NCCL's plain all-reduce.\n",
    .examples =
        "  tally bench predict --parameters 25M --hosts 8..256 --link 10gbit,25us\n"
        "  tally bench predict --parameters 25M --link 10gbit,25us --link 25gbit,25us --comm.tcp_byte 1e-10\n"
        "  tally bench predict --parameters 124M --compute 0.08 --pcie 25 --hosts 2,8 --link 1gbit,50us\n"
        "  mpirun --hostfile hosts tally bench predict --parameters 25M --compute 0.2 --html costs.html\n"
        "  tally bench predict --ranks 8 --link 100mbit,20ms --strategy sparseloco --mix.every 20\n"
        "  tally bench predict --pipeline 4 --ranks 4,8 --link 100mbit,50us --model.hidden 512x512x512\n"
        "  tally bench predict --ranks 1200000 --failures 8760 --restart 33 --save 0 --link 400gbit,5us\n",
    .takes = takes,
    .takes_file = true,
    .read = read_values,
    .run = on_rank,
};

tally_status bench_predict(cli_failure *failure, int count, char *const *words)
{
    bench_request j = {
        .scaling = "weak",
        .call = {&topic, failure, count, words, "auto", .network.takes_counts = true}
    };
    const cli_flag flags[] = {
        STRATEGIES_JOB_FLAGS(j.strategies, j.call),
        {.name = "link",
                                .text = j.link_words,
                                .value = "LINK",
                                .most = STRATEGIES_MAX_LINKS,
                                .help = CLI_LINK_HELP "; repeat it to compare links"                                                                },
        CLI_RANKS_PER_HOST_FLAG(j.call.network),
        {"all",             NULL,                      &j.shows_all,       NULL,
                                "list every method and algorithm, with more columns"                                                                },
        {"ranks",           &j.rank_words,             NULL,               "COUNTS",
                                "numbers of ranks, in place of --hosts (8,64,512,4096, or one pipeline)"                                            },
        {"net",             &j.net_words,              NULL,               "SIM",
                                "the links and TCP's cost, as tally bench net prints them (measured here)"                                          },
        {.name = "compute",
                                .text = &j.strategies.compute_text,
                                .value = "X",
                                .unaliased = true,
                                .help =
             "seconds of a step of --batch-size x --accumulate on one rank; with --link they are modeled from"
             " --threads, and without it or with --comm.clock cpu they are measured on this machine"                                                },
        {"products",        &j.product_words,          NULL,               "X",           "the same as --matmul"             },
        {"matmul",          &j.product_words,          NULL,               "X",
                                "matmul GFLOP/s of a target rank (as --compute)"                                                                    },
        {"memory",          &j.memory_words,           NULL,               "X",
                                "memory GB/s of a target rank (as --compute)"                                                                       },
        {"pcie",            &j.pcie_words,             NULL,               "X",
                                "GB/s between a rank's GPU and its host, in each direction; needs --compute"                                        },
        {"gpu-memory",      &j.gpu_memory_words,       NULL,               "X",
                                "memory GB/s of that GPU (2000)"                                                                                    },
        {"scaling",         &j.scaling,                NULL,               "weak|strong",
                                "the batch size per rank of tally train, or a fixed global one (weak)"                                              },
        {"factors",         &j.factor_words,           NULL,               "N",
                                "rank of the PowerSGD approximation (4)"                                                                            },
        {"bare",            NULL,                      &j.strategies.bare, NULL,
                                "no time for encoding, decoding or TCP"                                                                             },
        {"failures",        &j.failure_flags.failures, NULL,               "HOURS",
                                "mean time between failures of a process; predicts goodput"                                                         },
        {"restart",         &j.failure_flags.restart,  NULL,               "X",
                                "seconds to restart a failed job (60)"                                                                              },
        {"save",            &j.failure_flags.save,     NULL,               "X",           "seconds to save a checkpoint (10)"},
        CLI_PLUGIN_FLAG,
        BENCH_LAST_FLAGS(j.call),
    };
    tally_status status = bench_launch(&j.call, flags, &j);

    simulated_team_set(0);
    json_decref(j.options);
    tally_settings_close(&j.strategies.request);
    return status;
}
