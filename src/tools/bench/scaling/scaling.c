/* scaling.c — `tally bench scaling`: how much sooner the same model is ready on more hosts.
 *
 * In each round the job trains to its end on the first 1, 2, ... hosts, with the seed of that
 * round.  Real and simulated ranks take the same path. */

#include "base/allocation.h"
#include "base/declaration.h"
#include "base/printable.h"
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
#include <unistd.h>

/* A host count.  Only rank 0 has its row and its runs. */
typedef struct point {
    int hosts;
    char label[24];
    bool failed;
    bench_row entry;
    json_t *row;       /* owned */
    scaling_run *runs; /* one per round */
} point;

typedef struct bench {
    const scaling_request *request;
    tally_comm *comm;
    point points[CLI_SIZES_MOST], *current;
    size_t count;
    bench_recipe recipe;
    uint64_t round;
    const char *quality_split;
    bool has_plain_baseline;
    json_t *failed; /* owned */
    tally_arena memory;
} bench;

/* ---- progress ---- */

static void clear_progress(void)
{
    if (isatty(STDERR_FILENO)) fputs("\r\033[K", stderr);
}

static void print_warning(void *context, const char *message)
{
    (void)context;
    clear_progress();
    fprintf(stderr, "tally: warning: %s\n", message);
}

static void print_percent(void *context, const tally_run *run, uint64_t step,
                          double loss, double rate)
{
    (void)context, (void)loss, (void)rate;
    if (100 * step / run->steps != 100 * (step - 1) / run->steps)
        fprintf(stderr, "\r%3d %%", (int)(100 * step / run->steps));
}

/* ---- one run ---- */

static bool is_plain(const tally_config *o)
{
    return tally_spec_provides(&tally_trainer_family, o->trainer, "synchronous") &&
           tally_spec_provides(&tally_exchange_family, o->exchange, "exact_mean") &&
           tally_config_is_default("mix", o->mix);
}

static json_t *describe(const point *p, const tally_run *run)
{
    const tally_config *o = run->options;
    const bool has_batches = tally_trainer_has(run->trainer, TALLY_STEPS_BY_RULE);

    return json_pack(
        "{s:i s:s s:I s:o s:o s:o}", "hosts", p->hosts, "label", p->label, "threads",
        (json_int_t)tally_run_threads(run), "batch",
        has_batches && o->accumulate
            ? json_integer((json_int_t)o->batch * (json_int_t)o->accumulate)
            : json_null(),
        "epochs",
        has_batches ? cli_json_number((double)run->step / (double)run->steps_per_epoch)
                    : json_null(),
        "auto", auto_choice_json(auto_choice_of(run)));
}

/* Reads the files and initializes the libraries, which only the first run would pay for. */
static tally_status warm_up(tally_comm *c, tally_run *run, void *context)
{
    const bench *b = context;

    return bench_candidate_open_run(&b->request->baseline, c, 0, run);
}

static tally_status train(tally_comm *c, tally_run *run, void *context)
{
    bench *b = context;
    const scaling_request *r = b->request;
    point *p = b->current;
    const bool shows_progress = !r->quiet && c->rank == 0;
    scaling_run result = {0};

    if (b->round == 0)
        TALLY_TRY(bench_row_prepare(&p->entry, &r->fairness, &b->recipe, c));
    if (shows_progress)
        fprintf(stderr, "training on %s%s, round %d of %d\n", p->label,
                c->ops->spend ? " (simulated)" : "", (int)b->round + 1, (int)r->rounds);
    if (shows_progress && isatty(STDERR_FILENO)) run->observer.stepped = print_percent;
    if (b->round == 0) run->observer.warned = print_warning;
    TALLY_TRY(bench_candidate_open_run(p->entry.candidate, c, b->round, run));
    if (auto_is_idle(run)) return TALLY_OK;
    const tally_status status = scaling_measure(run, &result);

    if (shows_progress) clear_progress();
    if (status || c->rank != 0) return status;
    p->runs[b->round] = result;
    TALLY_TRY(bench_row_record(&p->entry, run, true));
    if (!p->row) p->row = describe(p, run);
    if (p->hosts > 1) return TALLY_OK;
    b->quality_split = scaling_quality_split(run);
    b->has_plain_baseline = is_plain(run->options);
    return TALLY_OK;
}

/* Without the baseline there is nothing to compare with. */
static tally_status run_on(bench *b, point *p, bench_subset_body body)
{
    char reason[TALLY_SENTENCE_MOST], message[2 * TALLY_SENTENCE_MOST];

    b->current = p;
    const tally_status status =
        bench_subset_run(b->comm, p->hosts, b->request->call.failure, body, b);
    const char *outcome = bench_candidate_outcome(status);

    if (!outcome || !tally_error_agreed() || b->comm->ragged) return status;
    snprintf(reason, sizeof reason, "%s", tally_error_sentence());
    tally_printable_make(reason);
    if (p->hosts == 1) {
        snprintf(message, sizeof message, "on %s (see --baseline): %s", p->label,
                 reason);
        return tally_error_adopt(status, message);
    }
    tally_error_clear();
    p->failed = true;
    if (b->comm->rank != 0) return TALLY_OK;
    fprintf(stderr, "tally: warning: %s are left out (%s): %s\n", p->label, outcome,
            reason);
    if (json_array_append_new(b->failed,
                              json_pack("{s:i s:s s:s s:I s:s}", "hosts", p->hosts,
                                        "label", p->label, "outcome", outcome, "round",
                                        (json_int_t)b->round + 1, "reason", reason)))
        return TALLY_FAIL(MEMORY, "no memory for the failure on %s", p->label);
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

static json_t *result_of(const bench *b, json_t *rows)
{
    const tally_comm *c = b->comm;
    const char *clock = sim_uses_cpu_clock(c) ? "cpu"
                        : sim_counts_flops(c) ? "flops"
                                              : "wall";

    return json_pack(
        "{s:s s:i s:i s:s s:s s:b s:s s:o s:I s:s s:b s:O s:O s:s s:O}", "bench",
        "scaling", "ranks", c->size, "nodes", c->nodes, "unit", bench_subset_unit(c),
        "comm", c->ops->about.name, "simulated", c->ops->spend != NULL, "clock", clock,
        "link", simulated_link(c), "rounds", (json_int_t)b->request->rounds,
        "quality_split", b->quality_split, "plain_baseline", b->has_plain_baseline,
        "best_hosts", json_object_get(scaling_best_row(rows), "hosts"), "failed",
        b->failed, "transport", tally_transport_of(c).name, "rows", rows);
}

static tally_status report(const bench *b)
{
    const scaling_request *r = b->request;
    const scaling_run baseline = scaling_median(b->points[0].runs, r->rounds);
    json_auto_t *rows = json_array();
    int failed = 0;

    for (const point *p = b->points; p < b->points + b->count; p++) {
        if (p->failed) continue;
        TALLY_TRY(scaling_row_fill(p->row, p->runs, r->rounds, &baseline));
        failed |= json_object_update(p->row, p->entry.record);
        failed |= json_array_append(rows, p->row);
    }
    json_auto_t *result = result_of(b, rows);

    if (failed || !result) return TALLY_FAIL(MEMORY, "no memory for the table as JSON");
    if (r->call.style == CLI_TEXT) bench_print_transport(b->comm);
    if (r->call.style == CLI_TEXT) scaling_print_text(result);
    if (r->call.style == CLI_CSV) scaling_print_csv(result);
    if (r->call.style == CLI_JSON) TALLY_TRY(cli_json_print(json_incref(result)));
    fflush(stdout);
    for (const point *p = b->points; p < b->points + b->count; p++)
        if (!p->failed && json_object_set_new(p->row, "color",
                                              json_integer((json_int_t)p->entry.color)))
            return TALLY_FAIL(MEMORY, "no memory for the page");
    return scaling_page_write((html_output){r->html, r->plots}, result, &r->call);
}

/* ---- the command ---- */

static tally_status prepare(bench *b)
{
    const scaling_request *r = b->request;
    const bool reports = b->comm->rank == 0;
    cli_sizes hosts = {0};

    TALLY_TRY(scaling_request_hosts(r, b->comm, &hosts));
    for (; b->count < hosts.count; b->count++) {
        point *p = &b->points[b->count];

        p->hosts = (int)hosts.at[b->count];
        snprintf(p->label, sizeof p->label, "%d %s%s", p->hosts,
                 bench_subset_unit(b->comm), tally_text_plural(hosts.at[b->count]));
        p->entry = (bench_row){p->label, p->hosts == 1 ? &r->baseline : &r->job};
        if (reports)
            p->runs = tally_arena_allocate(&b->memory, r->rounds, sizeof *p->runs);
    }
    TALLY_TRY(tally_arena_check(&b->memory, "the results"));
    return reports ? html_check((html_output){r->html, r->plots}) : TALLY_OK;
}

static tally_status run_rounds(bench *b)
{
    TALLY_TRY(tally_agree(b->comm, prepare(b)));
    TALLY_TRY(run_on(b, b->points, warm_up));
    b->recipe.source = &b->request->baseline;
    if (b->request->fairness.same_recipe)
        TALLY_TRY(
            bench_recipe_derive(&b->recipe, b->comm, 1, b->request->call.failure));
    for (; b->round < b->request->rounds; b->round++)
        for (point *p = b->points; p < b->points + b->count; p++)
            if (!p->failed) TALLY_TRY(run_on(b, p, train));
    return tally_agree(b->comm, b->comm->rank == 0 ? report(b) : TALLY_OK);
}

static tally_status on_rank(tally_comm *c, const void *request)
{
    bench b = {.request = request, .comm = c, .failed = json_array()};
    const tally_status status = run_rounds(&b);

    for (size_t i = 0; i < b.count; i++) {
        json_decref(b.points[i].row);
        bench_row_close(&b.points[i].entry);
    }
    json_decref(b.failed);
    tally_arena_free(&b.memory);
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
    .takes = scaling_takes,
    .read = scaling_request_read,
    .run = on_rank,
};

tally_status bench_scaling(cli_failure *failure, int count, char *const *words)
{
    cli_run_file file = {0};
    scaling_request r = {
        .round_text = "1",
        .call = {&topic, failure, count, words, "auto", .run_file = &file}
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
         .help = "the strategy of one host, as in vote:lr=0.001 (allreduce)"},
        {.name = "rounds",
         .text = &r.round_text,
         .value = "N",
         .help = "runs on each host count, with consecutive seeds (1)"},
        {.name = "html",
         .text = &r.html,
         .value = "FILE",
         .help = "also write an HTML page with the speedup curve"},
        HTML_PLOTS_FLAG(r.plots),
        {.name = "quiet",                                                     .set = &r.quiet,                                                       .help = "print no progress"                              },
        BENCH_FAIRNESS_FLAGS(r.fairness),
        CLI_PLUGIN_FLAG,
        BENCH_LAST_FLAGS(r.call),
    };
    const tally_status status = bench_launch(&r.call, flags, &r);

    scaling_request_close(&r);
    free(file.bytes);
    return status;
}
