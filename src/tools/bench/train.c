/* train.c — `tally bench train`: methods of training, compared on these ranks.
 *
 * Each method trains for some steps, to a target, or to its end.
 *
 *     step       seconds; looks at the accuracy and checkpoints are between steps
 *     compute    gradients; encode, wait, wire, decode: the exchange, see tally_spent;
 *     ...        apply: moving weights.  Means over ranks, as is the step; what a
 *                trainer does not measure is "-".  For a server compute and wait (for
 *                replies: the server, its queue and the wire) are shares of the
 *                workers' time; ADMM's waits are all called wait
 *     samples/s  of all ranks.  A step of a server is a batch of each worker, one of
 *                ADMM all rows, so this, and not the step, ranks strategies
 *     ratio      samples/s of the first over this one's in the same round; for programs
 *
 * With --target a run lasts until so much of the held-out rows is right (target.c), and
 * the seconds until then rank the strategies; ratio is of those.
 * The parts: runner/, candidate.c, account.c, ranking.c, page.c. */

#include "base/declaration.h"
#include "base/printable.h"
#include "base/scalar.h"
#include "base/text.h"
#include "comm/transport/mpi/transport.h"
#include "comm/transport/sim/sim.h"
#include "run/auto/hosts.h"
#include "tools/bench/fairness/tables.h"
#include "tools/bench/ranking.h"
#include "tools/bench/runner/folders.h"
#include "tools/bench/runner/subset.h"
#include "tools/console/eval/evaluation.h"
#include "tools/console/json.h"
#include "tools/console/plugin/flag.h"
#include "tools/console/sizes.h"

#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

typedef struct job {
    const char *compare, *target_words, *loss_words, *every_words;
    const char *baseline_words;
    cli_sizes hosts; /* with --output; none: all */
    bench_target target;
    int count;
    char names[BENCH_STRATEGIES_MOST][BENCH_ENTRY_MOST];
    bench_candidate candidates[BENCH_STRATEGIES_MOST];
    bench_candidate baseline; /* on one host */
    bench_candidate plain;    /* what all rows share: the source of --same-recipe */
    bench_fairness fairness;
    bool finishes;
    bench_call call;
} job;

static bool judges_quality(const job *j)
{
    return j->fairness.target || j->finishes;
}

static bool wants_baseline(const job *j)
{
    return strcmp(j->baseline_words, "none") != 0;
}

/* ---- runs ---- */

static bool uses_plugin(const tally_run *run)
{
    const tally_selection *s = &((const settings *)run->config)->selection;

    for (const tally_choice *c = s->at; c < s->at + s->count; c++) {
        const tally_family *family = tally_settings_family(c->option->name);

        if (family && c->member && !tally_family_has_built_in(family, c->member->name))
            return true;
    }
    return false;
}

static tally_status measure(bench_runner *r, tally_comm *c, tally_run *run)
{
    const job *j = r->job;
    bench_extent extent = {.target = j->fairness.target, .finishes = j->finishes};
    bench_account account;

    if (extent.target && r->round == 0 && c->rank == 0) {
        json_object_set_new(r->result, "curve", json_array());
        extent.curve = json_object_get(r->result, "curve");
    }
    TALLY_TRY(
        bench_candidate_start(r->row->candidate, c, r->round, r->folder, &extent, run));
    if (auto_is_idle(run)) return TALLY_OK;
    /* A run that is cut short would warn of its quality. */
    if (!r->folder) run->observer.warned = NULL;
    TALLY_TRY(bench_account_take(run, extent, &account));
    cli_evaluation_save(run);
    bench_set(r->result, "hosts", r->row->hosts);
    if (uses_plugin(run)) plugins_record(r->result);
    return bench_result_add(r->result, run, &account,
                            j->finishes || run->step == run->steps);
}

static void add_method(bench_runner *r, const char *entry, const bench_candidate *x,
                       int hosts)
{
    char name[BENCH_ENTRY_MOST];
    bench_row row = {.method = entry, .hosts = hosts, .candidate = x};

    snprintf(name, sizeof name, "%s",
             bench_compare_name(entry, (char[BENCH_ENTRY_MOST]){0}));
    tally_printable_make(name);
    row.record = json_pack("{s:s s:o*}", "strategy", name, "hosts",
                           hosts ? json_integer(hosts) : NULL);
    bench_runner_add(r, row, hosts ? "%s on %d %s%s" : "%s", name, hosts,
                     bench_subset_unit(r->comm), tally_text_plural((uint64_t)hosts));
}

static tally_status add_rows(bench_runner *r, const job *j)
{
    const tally_comm *c = r->comm;
    cli_sizes hosts = j->hosts;

    /* On a single host the runner counts ranks. */
    if (!hosts.count || (c->nodes == 1 && j->call.network.ranks_per_host))
        hosts = (cli_sizes){.count = 1,
                            .at = {j->call.output ? (size_t)bench_subset_hosts(c) : 0}};
    TALLY_TRY(tally_agree(r->comm, bench_subset_check(c, &hosts)));
    TALLY_TRY(bench_runner_open(r, (size_t)j->count * hosts.count + 1));
    for (int k = 0; k < j->count; k++)
        for (size_t i = 0; i < hosts.count; i++)
            add_method(r, j->names[k], &j->candidates[k], (int)hosts.at[i]);
    if (!wants_baseline(j) || c->size == 1) return TALLY_OK;
    const char *name = c->nodes > 1 ? "one host" : "one rank";

    bench_runner_add(r,
                     (bench_row){.method = j->baseline_words,
                                 .hosts = 1,
                                 .is_optional = true,
                                 .is_baseline = true,
                                 .candidate = &j->baseline,
                                 .record = json_pack("{s:s}", "strategy", name)},
                     "%s", name);
    return TALLY_OK;
}

/* ---- the result ---- */

/* The value that the runs of all strategies have, or null. */
static json_t *shared_value(const bench_runner *r, const char *key)
{
    json_t *shared = NULL;

    for (const bench_row *row = r->rows; row < r->rows + r->count; row++) {
        json_t *value = json_object_get(json_array_get(row->runs, 0), key);

        if (!value || row->is_baseline) continue;
        if (shared && !json_equal(shared, value)) return json_null();
        shared = value;
    }
    return shared ? shared : json_null();
}

static json_t *head_as_json(const bench_runner *r, const job *j)
{
    const tally_comm *c = r->comm;
    json_t *split = shared_value(r, "target_rows");

    return json_pack(
        "{s:s s:i s:i s:s s:b s:O s:O s:I s:o s:o s:s? s:o s:s}", "bench", "train",
        "ranks", c->size, "nodes", c->nodes, "comm", c->ops->about.name, "simulated",
        (int)(c->ops->spend != NULL), "weights", shared_value(r, "weights"), "batch",
        shared_value(r, "batch"), "rounds", (json_int_t)j->fairness.rounds, "target",
        j->target_words ? json_real(j->target.accuracy) : json_null(), "target_loss",
        j->loss_words ? json_real(j->target.loss) : json_null(), "target_rows",
        !j->fairness.target     ? NULL
        : json_is_string(split) ? json_string_value(split)
                                : "held-out",
        "failed", bench_runner_failures(r), "transport", tally_transport_of(c).name);
}

static void write_tables(html_page *p)
{
    const bench_runner *r = p->context;
    const tally_comm *c = r->comm;
    const double weights = html_number(p->result, "weights"),
                 batch = html_number(p->result, "batch");
    const uint64_t rounds = r->fairness->rounds;
    TALLY_SCOPED_STRBUF size = {0};

    html_say(p, "%s%s", bench_describe_ranks(c, (char[BENCH_RANKS_TEXT_MAX]){0}),
             c->ops->spend ? " (virtual clock)" : "");
    if (sim_counts_flops(c)) html_say(p, HTML_FLOPS_CLOCK_NOTE);
    if (!p->is_html) bench_print_transport(c);
    if (weights > 0) report_add(&size, "%.0f parameters, ", weights);
    if (batch > 0) report_add(&size, "batch size %.0f per rank, ", batch);
    html_say(p, "%s%s%llu round%s", tally_strbuf_text(&size).at,
             r->folders && !r->fairness->target ? "" : "median of ",
             (unsigned long long)rounds, rounds > 1 ? "s, each with its own seed" : "");
    if (p->is_html)
        html_say(
            p,
            "%s A step of ADMM covers the whole training set. For ADMM and the parameter server, waiting includes the transfer.",
            r->fairness->target
                ? "Each curve is that of the first run. A strategy has a time only if most of its runs reached the target."
                : "Throughput ignores convergence; --target ranks by the time to an accuracy.");
    bench_ranking_write(p);
}

static json_t *curves_of(const bench_runner *r)
{
    json_t *curves = json_object();

    for (const bench_row *row = r->rows; row < r->rows + r->count; row++)
        if (!row->is_baseline)
            json_object_set(curves, row->name,
                            json_object_get(json_array_get(row->runs, 0), "curve"));
    return curves;
}

/* Keys for the page, which are added after the JSON is printed.  A curve is that of the first run. */
static void add_plot_keys(const bench_runner *r, json_t *result)
{
    if (sim_counts_flops(r->comm))
        json_object_set_new(result, "clock", json_string("flops"));
    for (const bench_row *row = r->rows; row < r->rows + r->count; row++) {
        const json_t *first = json_array_get(row->runs, 0);

        json_object_update(row->record, json_object_get(first, "annotations"));
        json_object_set(row->record, "curve_bytes",
                        json_object_get(first, "target_bytes"));
    }
}

/* Beside JSON and CSV, they go to standard error. */
static void write_hints(const tally_comm *c, const job *j)
{
    const bool is_text = j->call.style == CLI_TEXT,
               draws = j->call.html || j->call.plots;

    if (is_text && !j->finishes)
        puts(
            "\n--output DIR trains each run to its end, keeps it, and writes a report");
    if (!j->fairness.target && !j->call.output && (draws || (is_text && !j->finishes)))
        fputs(
            j->finishes
                ? "--target X plots accuracy against time and bytes\n"
                : "--plots DIR plots the final accuracy with --finish, and accuracy against time with --target X\n",
            is_text ? stdout : stderr);
    fflush(stdout);
    if (!is_text && sim_counts_flops(c)) fputs(HTML_FLOPS_CLOCK_NOTE "\n", stderr);
}

static tally_status report(const bench_runner *r, const job *j)
{
    const cli_style style = j->call.style;
    json_auto_t *result = head_as_json(r, j);

    TALLY_TRY(bench_rank(r, result));
    json_t *ranked = json_object_get(result, "rows"),
           *baseline = json_object_get(result, "one_host");
    json_auto_t *rows = json_copy(ranked);
    html_page page = {
        "Tally benchmark: the cost of each strategy",
        result,
        rows,
        {"strategy", "strategy"},
        &j->call,
        write_tables,
        bench_ranking_draw,
        r
    };

    if (json_is_object(baseline)) json_array_append(rows, baseline);
    if (j->fairness.target) json_object_set_new(result, "curves", curves_of(r));
    if (style == CLI_JSON) TALLY_TRY(cli_json_print(json_incref(result)));
    if (style == CLI_TEXT) write_tables(&page);
    if (style == CLI_CSV) bench_ranking_print_csv(r, ranked);
    add_plot_keys(r, result);
    fflush(stdout); /* it may share a pipe with standard error */
    if (judges_quality(j)) bench_warn_of_recipes(ranked, j->fairness.same_recipe);
    write_hints(r->comm, j);
    return r->folders ? bench_folders_report(r) : html_write(&page);
}

static tally_status run(bench_runner *r, const job *j)
{
    tally_comm *c = r->comm;

    TALLY_TRY(add_rows(r, j));
    if (r->folders) TALLY_TRY(bench_folders_open(r, &j->plain.given));
    TALLY_TRY(html_check(c, &j->call));
    if (j->fairness.same_recipe)
        TALLY_TRY(
            bench_recipe_derive(&r->recipe, c, bench_subset_hosts(c), j->call.failure));
    TALLY_TRY(bench_runner_run(r));
    return c->rank == 0 ? report(r, j) : TALLY_OK;
}

static tally_status on_rank(tally_comm *c, const void *context)
{
    const job *j = context;
    bench_folders folders = {0};
    bench_runner r = {c,
                      &j->call,
                      &j->fairness,
                      {&j->plain},
                      judges_quality(j),
                      measure,
                      j,
                      .folders = j->call.output ? &folders : NULL};
    const tally_status status = run(&r, j);

    bench_runner_warn(&r, status);
    bench_runner_close(&r);
    bench_folders_close(&folders);
    return status;
}

/* ---- words ---- */

static tally_status read_target(job *j)
{
    const char *text = j->target_words;

    TALLY_TRY(
        cli_sizes_count("look-every", j->every_words, 1, UINT64_MAX, &j->target.every));
    if (text && j->loss_words)
        return TALLY_FAIL(OPTION, "give either --target or --target-loss");
    if (j->loss_words &&
        !(tally_text_real(j->loss_words, &j->target.loss) && j->target.loss > 0))
        return TALLY_FAIL(OPTION, "target-loss=%s is not a positive number",
                          j->loss_words);
    if (!text && !j->loss_words && j->every_words)
        return TALLY_FAIL(OPTION, "look-every=%s needs --target", j->every_words);
    if (!text) return TALLY_OK;
    if (!tally_text_real(text, &j->target.accuracy) ||
        !(j->target.accuracy > 0 && j->target.accuracy <= 1))
        return TALLY_FAIL(OPTION,
                          "target=%s is not in (0, 1]; here it is an accuracy, and "
                          "--data.target names the column of a regression",
                          text);
    return TALLY_OK;
}

static tally_status read_strategies(job *j)
{
    const char *list = j->compare;

    do {
        if (j->count == BENCH_STRATEGIES_MOST)
            return TALLY_FAIL(OPTION, "compare: more than %d strategies",
                              BENCH_STRATEGIES_MOST);
        const int k = j->count++;

        TALLY_TRY(bench_compare_next(&list, j->names[k]));
        TALLY_TRY(bench_candidate_open(&j->candidates[k], &j->call, j->names[k],
                                       judges_quality(j)));
        /* A run that is kept is that of tally train. */
        j->candidates[k].given.job.allows_fewer_hosts =
            j->call.output && !j->fairness.same_recipe;
    } while (*list);
    return TALLY_OK;
}

static tally_status read_baseline(job *j)
{
    if (!wants_baseline(j)) return TALLY_OK;
    TALLY_TRY(bench_compare_check_baseline(j->baseline_words));
    TALLY_TRY(bench_candidate_read(&j->baseline, &j->call, j->baseline_words));
    bench_candidate_resolve(&j->baseline, &j->call, judges_quality(j));
    return TALLY_OK;
}

static tally_status read_hosts(job *j)
{
    cli_network *network = &j->call.network;

    network->takes_counts = j->call.output;
    return j->call.output ? cli_network_hosts(network, &j->hosts) : TALLY_OK;
}

static tally_status check_size(const job *j)
{
    const size_t runs =
        ((size_t)j->count * tally_max(j->hosts.count, 1) + wants_baseline(j)) *
        j->fairness.rounds;

    if (!j->call.output || runs <= REPORT_RUNS_MOST) return TALLY_OK;
    return TALLY_FAIL(
        OPTION,
        "these are %zu runs, but a report takes at most %d; give fewer --rounds, --hosts or methods",
        runs, REPORT_RUNS_MOST);
}

static tally_status read_values(void *context, const settings *given)
{
    job *j = context;

    (void)given;
    TALLY_TRY(read_target(j));
    TALLY_TRY(read_hosts(j));
    TALLY_TRY(bench_fairness_read(&j->fairness));
    j->fairness.target = bench_target_is_set(&j->target) ? &j->target : NULL;
    j->finishes |= j->fairness.same_recipe || j->fairness.trials || j->call.output;
    j->fairness.quiet |= !j->finishes && !isatty(STDERR_FILENO);
    TALLY_TRY(read_strategies(j));
    TALLY_TRY(read_baseline(j));
    TALLY_TRY(check_size(j));
    return j->fairness.same_recipe || j->call.output
               ? bench_candidate_open(&j->plain, &j->call, NULL, true)
               : TALLY_OK;
}

static const bench_topic topic = {
    .command = "tally bench train",
    .about =
        "Trains the same model on the same data with several methods, in interleaved rounds,\n"
        "and ranks them by throughput, with the time of each phase of a step and the bytes sent.\n"
        "With --target, each trains until it reaches that accuracy on the validation set\n"
        "(--validate N) or else the test set, for at most --epochs or --steps. They are then\n"
        "ranked by training time, not counting evaluation. --target-loss does the same for a loss.\n\n"
        "With --output DIR, each method trains to its end on each of --hosts, as in tally train, into\n"
        "DIR/METHOD/hosts-N/seed-S. The report is DIR/report.html with DIR/plots, or --html and --plots.\n"
        "The same command trains only the runs that have not finished. It may add methods, hosts and\n"
        "rounds, but is refused if other options or an input file have changed.\n\n"
        "Takes a run file and the options of tally train except --trace and --strategy, and derives the\n"
        "same defaults. Without a target it measures 20 steps or --steps, rounded up to whole\n"
        "rounds of local steps. A method that is refused or diverges is left out, with a warning.\n"
        "Each row's recipe is shown, and a learning rate changes nothing else in it. --compare takes\n"
        "strategies, compressors and aggregation rules, also those of plug-ins, whose coordinatewise\n"
        "rules count the vote. Each entry may have its own options, and a name:\n\n"
        "    allreduce,vote:lr=1e-3,optimizer.beta=0.95,bf16,topk:k=0.001,name=top-k\n",
    .examples =
        "  tally launch -n 2 bench train --data digits --compare allreduce,vote,powersgd\n"
        "  tally bench train --data digits --compare allreduce,vote --hosts 2,4 --rounds 3 --output paper\n"
        "  tally bench train --comm sim:ranks=16,alpha=50e-6,beta=8e-9 --model.hidden 512x512\n"
        "  tally bench train --comm sim:ranks=4 --compare allreduce,topk --same-recipe --trials 8 --epochs 2\n"
        "  tally launch -n 4 bench train --target 0.95 --validate 200 --html costs.html --plots costs\n",
    .takes = bench_takes_run,
    .takes_file = true,
    .read = read_values,
    .run = on_rank,
};

tally_status bench_train(cli_failure *failure, int count, char *const *words)
{
    job j = {
        .compare = "allreduce,vote,powersgd,sparseloco,async,pdadmm",
        .fairness.round_text = "5",
        .baseline_words = "allreduce",
        .call = {&topic, failure, count, words, "auto"}
    };
    const cli_flag flags[] = {
        {"compare",         &j.compare,             NULL,        "NAMES",
         "methods to compare (allreduce,vote,powersgd,sparseloco,async,pdadmm)"                                  },
        {"out",             &j.call.output,         NULL,        "DIR",
         "train to the end, keep the runs, and write their report"                                               },
        {"baseline",        &j.baseline_words,      NULL,        "SPEC",
         "the strategy of the row for one host, or none (allreduce)"                                             },
        {"rounds",          &j.fairness.round_text, NULL,        "N",
         "runs of each method, with consecutive seeds (5)"                                                       },
        {"target",          &j.target_words,        NULL,        "X",     "train to this accuracy, 0..1"         },
        {"target-accuracy", &j.target_words,        NULL,        "X",     "the same as --target"                 },
        {"target-loss",     &j.loss_words,          NULL,        "X",     "train to this loss instead"           },
        {"look-every",      &j.every_words,         NULL,        "N",
         "steps between evaluations (a tenth of an epoch)"                                                       },
        {"html",            &j.call.html,           NULL,        "FILE",  "also write the result as an HTML page"},
        {"finish",          NULL,                   &j.finishes, NULL,
         "train to the end, for the final quality; --same-recipe and --trials imply it"                          },
        HTML_PLOTS_FLAG(j.call.plots),
        BENCH_FAIRNESS_FLAGS(j.fairness),
        CLI_PLUGIN_FLAG,
        {"hosts",           &j.call.network.hosts,  NULL,        "N",
         "simulate this many hosts; with --output, a list of counts, also of real hosts"                         },
        CLI_LINK_FLAGS(j.call.network),
        BENCH_LAST_FLAGS(j.call),
    };
    tally_status status = bench_launch(&j.call, flags, &j);

    for (int k = 0; k < j.count; k++)
        bench_candidate_close(&j.candidates[k]);
    bench_candidate_close(&j.baseline);
    bench_candidate_close(&j.plain);
    return status;
}
