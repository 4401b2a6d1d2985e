/* scaling.c — `tally bench scaling`: how much sooner the same model is ready on more hosts.
 *
 * The job trains to its end on the first 1, 2, ... hosts. */

#include "base/declaration.h"
#include "base/text.h"
#include "comm/transport/mpi/transport.h"
#include "comm/transport/sim/sim.h"
#include "run/auto/auto.h"
#include "run/auto/hosts.h"
#include "run/health/binding.h"
#include "tools/bench/runner/subset.h"
#include "tools/bench/scaling/request.h"
#include "tools/bench/scaling/result.h"
#include "tools/console/json.h"
#include "tools/console/plugin/flag.h"
#include "train/trainer.h"

#include <stdio.h>
#include <stdlib.h>

/* ---- one run ---- */

static bool is_plain(const tally_config *o)
{
    return tally_spec_provides(&tally_trainer_family, o->trainer, "synchronous") &&
           tally_spec_provides(&tally_exchange_family, o->exchange, "exact_mean") &&
           tally_config_is_default("mix", o->mix);
}

static json_t *describe(const tally_run *run)
{
    const tally_config *o = run->options;
    const bool has_batches = tally_trainer_has(run->trainer, TALLY_STEPS_BY_RULE);

    return json_pack(
        "{s:I s:o s:o s:o}", "threads", (json_int_t)tally_run_threads(run), "batch",
        has_batches && o->accumulate
            ? json_integer((json_int_t)o->batch * (json_int_t)o->accumulate)
            : json_null(),
        "epochs",
        has_batches ? cli_json_number((double)run->step / (double)run->steps_per_epoch)
                    : json_null(),
        "auto", auto_choice_json(auto_choice_of(run)));
}

/* Reads the files and initializes the libraries, which only the first run would pay for. */
static tally_status warm_up(tally_comm *c, tally_run *run, void *runner)
{
    const bench_runner *r = runner;

    return bench_candidate_open_run(r->rows->candidate, c, 0, NULL, run);
}

static tally_status measure(bench_runner *r, tally_comm *c, tally_run *run)
{
    TALLY_TRY(bench_candidate_open_run(r->row->candidate, c, r->round, NULL, run));
    if (auto_is_idle(run)) return TALLY_OK;
    TALLY_TRY(scaling_measure(run, r->result));
    json_object_set_new(r->result, "size", describe(run));
    json_object_set_new(r->result, "is_plain", json_boolean(is_plain(run->options)));
    return TALLY_OK;
}

/* ---- the result ---- */

static json_t *simulated_link(const tally_comm *c)
{
    if (!tally_provides(&c->ops->about, NULL, "simulated_ranks")) return json_null();
    const sim *o = c->options;

    return json_pack("{s:f s:f}", "alpha", c->nodes > 1 ? o->alpha : o->alpha_node,
                     "beta", c->nodes > 1 ? o->beta : o->beta_node);
}

static json_t *result_of(const bench_runner *b, json_t *rows)
{
    const json_t *first = json_array_get(b->rows->runs, 0);
    const tally_comm *c = b->comm;
    const char *clock = sim_uses_cpu_clock(c) ? "cpu"
                        : sim_counts_flops(c) ? "flops"
                                              : "wall";

    return json_pack("{s:s s:i s:i s:s s:s s:b s:s s:o s:I s:s s:O s:O s:o s:s s:O}",
                     "bench", "scaling", "ranks", c->size, "nodes", c->nodes, "unit",
                     bench_subset_unit(c), "comm", c->ops->about.name, "simulated",
                     c->ops->spend != NULL, "clock", clock, "link", simulated_link(c),
                     "rounds", (json_int_t)b->fairness->rounds, "quality_split",
                     html_text(first, "quality_split"), "plain_baseline",
                     json_object_get(first, "is_plain"), "best_hosts",
                     json_object_get(scaling_fastest_row(rows, true), "hosts"),
                     "failed", bench_runner_failures(b), "transport",
                     tally_transport_of(c).name, "rows", rows);
}

static tally_status report(const bench_runner *b, const scaling_request *r)
{
    json_auto_t *rows = json_array();
    int failed = 0;

    for (const bench_row *row = b->rows; row < b->rows + b->count; row++) {
        if (row->failure) continue;
        failed |= json_object_update(
            row->record, json_object_get(json_array_get(row->runs, 0), "size"));
        TALLY_TRY(scaling_row_fill(row->record, row->runs, b->rows->runs));
        TALLY_TRY(bench_row_summarize(row));
        failed |= json_array_append(rows, row->record);
    }
    json_auto_t *result = result_of(b, rows);
    html_page page = {
        "Tally benchmark: what more hosts gain",
        result,
        rows,
        {"label", "size"},
        &r->call,
        scaling_write_tables,
        scaling_draw
    };

    if (failed || !result) return TALLY_FAIL(MEMORY, "no memory for the table as JSON");
    if (r->call.style == CLI_TEXT) bench_print_transport(b->comm);
    if (r->call.style == CLI_TEXT) scaling_write_tables(&page);
    if (r->call.style == CLI_CSV) scaling_print_csv(rows);
    if (r->call.style == CLI_JSON) TALLY_TRY(cli_json_print(json_incref(result)));
    fflush(stdout);
    for (const bench_row *row = b->rows; row < b->rows + b->count; row++)
        json_object_set(
            row->record, "color",
            json_object_get(
                json_object_get(json_array_get(row->runs, 0), "annotations"), "color"));
    return html_write(&page);
}

/* ---- the command ---- */

static tally_status run_rows(bench_runner *b, const scaling_request *r)
{
    tally_comm *c = b->comm;
    cli_sizes hosts = {0};

    TALLY_TRY(tally_agree(c, scaling_request_hosts(r, c, &hosts)));
    TALLY_TRY(html_check(c, &r->call));
    TALLY_TRY(bench_runner_open(b, hosts.count));
    for (size_t i = 0; i < hosts.count; i++) {
        const int n = (int)hosts.at[i];

        bench_runner_add(b,
                         (bench_row){.hosts = n,
                                     .is_optional = n > 1,
                                     .is_baseline = n == 1,
                                     .candidate = n > 1 ? &r->job : &r->baseline},
                         "%d %s%s", n, bench_subset_unit(c),
                         tally_text_plural(hosts.at[i]));
        b->rows[i].record =
            json_pack("{s:i s:s}", "hosts", n, "label", b->rows[i].name);
    }
    const tally_status status = bench_subset_run(c, 1, r->call.failure, warm_up, b);

    /* The runner reports a refusal with the name of its row. */
    if (status && !(bench_candidate_outcome(status) && tally_error_agreed()))
        return status;
    tally_error_clear();
    if (r->fairness.same_recipe)
        TALLY_TRY(bench_recipe_derive(&b->recipe, c, 1, r->call.failure));
    TALLY_TRY(bench_runner_run(b));
    return tally_agree(c, c->rank == 0 ? report(b, r) : TALLY_OK);
}

static tally_status on_rank(tally_comm *c, const void *request)
{
    const scaling_request *r = request;
    bench_runner b = {
        c, &r->call, &r->fairness, {&r->baseline}, .warns = true, .measure = measure};
    const tally_status status = run_rows(&b, r);

    bench_runner_warn(&b, status);
    bench_runner_close(&b);
    return status;
}

static const bench_topic topic = {
    .command = "tally bench scaling",
    .about =
        "How much sooner is the same model ready on several hosts than on one? Trains it to the end\n"
        "on each number of hosts, with the options that tally train derives there, and shows the whole\n"
        "time, where it went, the recipe and the final quality. --lr changes only the learning rate.\n\n"
        "Under tally launch it uses the job's first hosts while the others sleep; on a single host it\n"
        "counts ranks instead. Otherwise it simulates hosts with one core of this machine each, under\n"
        "--comm sim:clock=cpu. Takes a run file and the options of tally train except --output,\n"
        "--trace, --ranks and --snapshot-every.\n",
    .examples =
        "  tally launch -n 2 bench scaling --data digits\n"
        "  tally bench scaling --data digits --hosts 2,4 --link 10gbit,25us --html scaling.html\n"
        "  tally bench scaling --data digits --strategy vote --comm sim:speeds=6\n",
    .takes = bench_takes_subset_run,
    .takes_file = true,
    .read = scaling_request_read,
    .run = on_rank,
};

tally_status bench_scaling(cli_failure *failure, int count, char *const *words)
{
    scaling_request r = {
        .fairness.round_text = "1", .call = {&topic, failure, count, words, "auto"}
    };
    const cli_flag flags[] = {
        {.name = "hosts",
         .text = &r.call.network.hosts,
         .value = "LIST",
         .help = "host counts besides 1 (powers of 2 and all; simulated: 2,4,16)"},
        CLI_LINK_FLAGS(r.call.network),
        {.name = "baseline",
         .text = &r.baseline_text,
         .value = "SPEC",
         .help = "the strategy of one host, as in vote:lr=0.001 (allreduce)"     },
        {.name = "rounds",
         .text = &r.fairness.round_text,
         .value = "N",
         .help = "runs on each host count, with consecutive seeds (1)"           },
        {.name = "html",
         .text = &r.call.html,
         .value = "FILE",
         .help = "also write an HTML page with the speedup curve"                },
        HTML_PLOTS_FLAG(r.call.plots),
        BENCH_FAIRNESS_FLAGS(r.fairness),
        CLI_PLUGIN_FLAG,
        BENCH_LAST_FLAGS(r.call),
    };
    const tally_status status = bench_launch(&r.call, flags, &r);

    bench_candidate_close(&r.job);
    bench_candidate_close(&r.baseline);
    return status;
}
