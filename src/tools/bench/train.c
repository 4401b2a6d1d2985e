/* train.c — `tally bench train`: strategies of training, ranked on these ranks.
 *
 *     in each round every strategy trains the same model on the same rows for some
 *     steps, one strategy after the other, with the seed of that round; one that is
 *     refused or diverges is left out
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
 * The parts: candidate.c, account.c, ranking.c, page.c. */

#include "base/printable.h"
#include "base/status.h"
#include "base/text.h"
#include "comm/transport/mpi/transport.h"
#include "comm/transport/sim/sim.h"
#include "run/setup/stages.h"
#include "tools/bench/candidate.h"
#include "tools/bench/fairness/fairness.h"
#include "tools/bench/html/html.h"
#include "tools/bench/page.h"
#include "tools/bench/ranking.h"
#include "tools/bench/runner/subset.h"
#include "tools/console/json.h"
#include "tools/console/plugin/flag.h"
#include "tools/console/sizes.h"

#include <math.h>
#include <stdio.h>
#include <string.h>

enum { ROUNDS_MOST = 1000 };

typedef struct job {
    const char *compare, *round_words, *target_words, *loss_words, *every_words;
    const char *baseline_words;
    html_output html;
    uint64_t rounds;
    bench_target target;
    int count;
    char names[BENCH_STRATEGIES_MOST][BENCH_ENTRY_MOST];
    bench_candidate candidates[BENCH_STRATEGIES_MOST];
    bench_candidate baseline; /* on one host */
    bench_candidate plain;    /* the source of --same-recipe */
    bench_fairness fairness;
    bool finishes;
    bench_call call;
} job;

typedef struct bench {
    const job *job;
    tally_comm *comm;
    bench_ranking ranking;
    bench_row
        entries[BENCH_STRATEGIES_MOST + 1]; /* the baseline follows the strategies */
    bench_recipe recipe;
    uint64_t weights, batch; /* of every strategy; 0: they differ */
    bool began;
    const char *rows; /* that the target is about */
    json_t *failed;   /* owned: an object for each strategy that is left out */
    json_t *
        curves; /* owned: the evaluations of each strategy in the first round, on rank 0 */
    int failures;
    uint64_t round;
} bench;

static bool has_target(const bench *b)
{
    return bench_target_is_set(&b->job->target);
}

static bool judges_quality(const job *j)
{
    return j->fairness.target || j->finishes;
}

static void note_size(bench *b, const tally_run *run)
{
    uint64_t weights = run_model_layout(run)->length, batch = run->options->batch;

    if (!b->began || b->weights != weights) b->weights = b->began ? 0 : weights;
    if (!b->began || b->batch != batch) b->batch = b->began ? 0 : batch;
    b->began = true;
}

static void print_warning(void *row, const char *message)
{
    fprintf(stderr, "tally: warning: %s: %s\n", ((const bench_row *)row)->name,
            message);
}

/* A run that is cut short would warn of its quality, so only its setup may warn. */
static tally_status train_row(bench *b, int k, tally_comm *c, json_t *curve,
                              tally_run *run)
{
    const job *j = b->job;
    bench_row *row = &b->entries[k];
    bench_extent extent = {
        .target = j->fairness.target, .finishes = j->finishes, .curve = curve};

    if (b->round == 0) {
        TALLY_TRY(bench_row_prepare(row, &j->fairness, &b->recipe, c));
        b->ranking.records[k] = row->record;
        run->observer.warned = judges_quality(j) ? print_warning : NULL;
        run->observer.context = row;
    }
    TALLY_TRY(bench_candidate_start(row->candidate, c, b->round, &extent, run));
    run->observer.warned = NULL;
    TALLY_TRY(bench_account_take(run, extent, &b->ranking.of[k][b->round]));
    return bench_row_record(row, run, j->finishes || run->step == run->steps);
}

static tally_status train(bench *b, int k, uint64_t round, tally_run *run)
{
    json_t *curve = NULL;

    if (has_target(b) && round == 0 && b->comm->rank == 0) {
        json_object_set_new(b->curves, b->job->names[k], json_array());
        curve = json_object_get(b->curves, b->job->names[k]);
    }
    TALLY_TRY(train_row(b, k, b->comm, curve, run));
    note_size(b, run);
    b->rows = bench_target_rows(run) == TALLY_TEST ? "test" : "held-out";
    return TALLY_OK;
}

/* The failure says whose it is. */
static void name_failure(const char *name)
{
    tally_error error;
    size_t length = strlen(name) + 2;

    tally_error_save(&error);
    memmove(error.sentence + length, error.sentence, sizeof error.sentence - length);
    memcpy(error.sentence, name, length - 2);
    memcpy(error.sentence + length - 2, ": ", 2);
    error.sentence[sizeof error.sentence - 1] = '\0';
    tally_error_restore(&error);
}

/* Other failures, such as a missing file or a lost rank, are not those of one strategy. */
static bool can_go_on(const bench *b, tally_status status)
{
    return bench_candidate_outcome(status) && b->failures + 1 < b->job->count &&
           !b->comm->ragged && (tally_error_agreed() || b->comm->size == 1);
}

static tally_status leave_out(bench *b, int k, uint64_t round, tally_status status)
{
    char name[BENCH_ENTRY_MOST];
    tally_error error;

    tally_error_save(&error);
    tally_error_clear();
    memcpy(name, b->job->names[k], sizeof name);
    tally_printable_make(name);
    tally_printable_make(error.sentence);
    b->ranking.failed[k] = true;
    b->failures++;
    if (json_array_append_new(
            b->failed, json_pack("{s:s s:s s:I s:s}", "strategy", name, "outcome",
                                 bench_candidate_outcome(status), "round",
                                 (json_int_t)round + 1, "reason", error.sentence)))
        return TALLY_FAIL(MEMORY, "no memory for the failure of %s", name);
    return TALLY_OK;
}

/* ending: the error that ends the benchmark, or "".  It need not be repeated. */
static void warn_of_failures(const bench *b, const char *ending)
{
    for (size_t i = 0; i < json_array_size(b->failed); i++) {
        const char *name, *outcome, *reason;

        if (json_unpack(json_array_get(b->failed, i), "{s:s s:s s:s}", "strategy",
                        &name, "outcome", &outcome, "reason", &reason) == 0 &&
            !strstr(ending, reason))
            fprintf(stderr, "tally: warning: %s is left out (%s): %s\n", name, outcome,
                    reason);
    }
}

/* Whether all other strategies were left out for the reason of the current error. */
static bool have_all_failed_alike(const bench *b)
{
    int alike = 0;

    for (size_t i = 0; i < json_array_size(b->failed); i++)
        alike += strcmp(html_text(json_array_get(b->failed, i), "reason"),
                        tally_error_sentence()) == 0;
    return alike > 0 && alike + 1 == b->job->count;
}

static tally_status take(bench *b, int k, uint64_t round)
{
    tally_run run = {0};
    tally_status status = train(b, k, round, &run);

    if (can_go_on(b, status)) status = leave_out(b, k, round, status);
    if (status && !have_all_failed_alike(b) &&
        !bench_candidate_lacks_shared_data(&b->job->candidates[k], &run, status))
        name_failure(b->job->names[k]);
    tally_run_close(&run);
    return status;
}

static bool wants_baseline(const job *j)
{
    return strcmp(j->baseline_words, "none") != 0;
}

static tally_status train_baseline(tally_comm *c, tally_run *run, void *context)
{
    bench *b = context;

    return train_row(b, b->job->count, c, NULL, run);
}

/* The strategies are ranked without it if it fails. */
static tally_status take_baseline(bench *b)
{
    if (!b->ranking.baseline) return TALLY_OK;
    const tally_status status =
        bench_subset_run(b->comm, 1, b->job->call.failure, train_baseline, b);

    if (!status || !tally_error_agreed() || b->comm->ragged) return status;
    if (b->comm->rank == 0)
        fprintf(stderr, "tally: warning: %s is left out (see --baseline): %s\n",
                b->ranking.baseline, tally_error_sentence());
    tally_error_clear();
    b->ranking.baseline = NULL;
    return TALLY_OK;
}

static void write_head(const bench *b)
{
    const job *j = b->job;
    tally_comm *c = b->comm;

    printf("%d rank%s on %d node%s, comm %s%s\n", c->size,
           tally_text_plural((uint64_t)c->size), c->nodes,
           tally_text_plural((uint64_t)c->nodes), c->ops->about.name,
           c->ops->spend ? " (virtual clock)" : "");
    if (sim_counts_flops(c)) puts(HTML_FLOPS_CLOCK_NOTE);
    bench_print_transport(c);
    if (b->weights) printf("%llu parameters, ", (unsigned long long)b->weights);
    if (b->batch) printf("batch size %llu per rank, ", (unsigned long long)b->batch);
    printf("median of %llu round%s\n", (unsigned long long)j->rounds,
           j->rounds > 1 ? "s, each with its own seed" : "");
    if (!has_target(b))
        puts("ranked by throughput; phases of a step in ms; --csv adds min and max");
    if (has_target(b))
        printf("ranked by time to %s %s %g; sent: bytes per rank until then\n",
               strcmp(b->rows, "test") == 0 ? "test" : "validation",
               j->target.loss > 0 ? "loss" : "accuracy",
               j->target.loss > 0 ? j->target.loss : j->target.accuracy);
    putchar('\n');
}

static json_t *size_or_null(uint64_t n)
{
    return n ? json_integer((json_int_t)n) : json_null();
}

static json_t *head_as_json(const bench *b)
{
    const job *j = b->job;
    tally_comm *c = b->comm;

    return json_pack(
        "{s:s s:i s:i s:s s:b s:o s:o s:I s:o s:o s:o s:O s:s}", "bench", "train",
        "ranks", c->size, "nodes", c->nodes, "comm", c->ops->about.name, "simulated",
        (int)(c->ops->spend != NULL), "weights", size_or_null(b->weights), "batch",
        size_or_null(b->batch), "rounds", (json_int_t)j->rounds, "target",
        j->target_words ? json_real(j->target.accuracy) : json_null(), "target_loss",
        j->loss_words ? json_real(j->target.loss) : json_null(), "target_rows",
        has_target(b) ? json_string(b->rows) : json_null(), "failed", b->failed,
        "transport", tally_transport_of(c).name);
}

/* Of the first run, whose curve is drawn; NAN if it has not reached the target. */
static double first_bytes(const bench *b, int k)
{
    const bench_arrival *a = &b->ranking.of[k][0].arrival;

    return a->there > 0 ? a->bytes.training : (double)NAN;
}

/* Keys for the page, which are added after the JSON is printed. */
static tally_status add_plot_keys(const bench *b, json_t *result, const json_t *rows)
{
    if (sim_counts_flops(b->comm) &&
        json_object_set_new(result, "clock", json_string("flops")))
        return TALLY_FAIL(MEMORY, "no memory for the page");
    for (size_t i = 0; i < json_array_size(rows); i++) {
        json_t *row = json_array_get(rows, i);

        for (int k = 0; k <= b->job->count; k++) {
            const bench_row *e = &b->entries[k];

            if (!e->annotations || strcmp(e->name, html_text(row, "strategy")) != 0)
                continue;
            if (json_object_update(row, e->annotations) ||
                json_object_set_new(row, "color", json_integer((json_int_t)e->color)) ||
                json_object_set_new(row, "curve_bytes",
                                    cli_json_number(first_bytes(b, k))))
                return TALLY_FAIL(MEMORY, "no memory for the page");
        }
    }
    return TALLY_OK;
}

/* Beside JSON and CSV, they go to standard error. */
static void write_hints(const bench *b)
{
    const job *j = b->job;
    const bool is_text = j->call.style == CLI_TEXT,
               draws = j->html.page || j->html.plots;

    if (is_text && !j->finishes)
        puts(
            "\n--finish trains each run to its end, for the final quality of each seed");
    if (!has_target(b) && (draws || (is_text && !j->finishes)))
        fputs(
            j->finishes
                ? "--target X plots accuracy against time and bytes\n"
                : "--plots DIR plots the final accuracy with --finish, and accuracy against time with --target X\n",
            is_text ? stdout : stderr);
    fflush(stdout);
    if (!is_text && sim_counts_flops(b->comm))
        fputs(HTML_FLOPS_CLOCK_NOTE "\n", stderr);
}

static tally_status report(bench *b)
{
    const job *j = b->job;
    json_auto_t *result = head_as_json(b);

    if (j->call.style == CLI_TEXT) write_head(b);
    if (!j->call.json) bench_ranking_write(&b->ranking, j->call.style);
    bench_ranking_write(&b->ranking, CLI_JSON);
    if (json_object_set_new(result, "rows", cli_table_take(&b->ranking.table)) ||
        json_object_set_new(result, "one_host", bench_ranking_baseline(&b->ranking)) ||
        (has_target(b) && json_object_set(result, "curves", b->curves)))
        return TALLY_FAIL(MEMORY, "no memory for the table as JSON");
    if (j->call.json) TALLY_TRY(cli_json_print(json_incref(result)));
    json_auto_t *rows = json_copy(json_object_get(result, "rows"));

    if (!rows || (b->ranking.baseline &&
                  json_array_append(rows, json_object_get(result, "one_host"))))
        return TALLY_FAIL(MEMORY, "no memory for the table as JSON");
    TALLY_TRY(add_plot_keys(b, result, rows));
    fflush(stdout); /* it may share a pipe with standard error */
    if (judges_quality(j))
        bench_warn_of_recipes(json_object_get(result, "rows"), j->fairness.same_recipe);
    if (j->call.style == CLI_TEXT) bench_print_records(rows, "strategy");
    write_hints(b);
    return bench_page_write(j->html, result, rows, &j->call);
}

static tally_status run(bench *b)
{
    const job *j = b->job;

    if (j->html.page || j->html.plots)
        TALLY_TRY(
            tally_agree(b->comm, b->comm->rank == 0 ? html_check(j->html) : TALLY_OK));
    TALLY_TRY(tally_agree(b->comm, bench_ranking_open(&b->ranking)));
    if (wants_baseline(j) && b->comm->size > 1)
        b->ranking.baseline = b->comm->nodes > 1 ? "one host" : "one rank";
    for (int k = 0; k < j->count; k++)
        b->entries[k] = (bench_row){j->names[k], &j->candidates[k]};
    b->entries[j->count] = (bench_row){b->ranking.baseline, &j->baseline};
    b->recipe.source = &j->plain;
    if (j->fairness.same_recipe)
        TALLY_TRY(bench_recipe_derive(&b->recipe, b->comm, bench_subset_hosts(b->comm),
                                      j->call.failure));
    for (; b->round < j->rounds; b->round++) {
        for (int k = 0; k < j->count; k++)
            if (!b->ranking.failed[k]) TALLY_TRY(take(b, k, b->round));
        TALLY_TRY(take_baseline(b));
    }
    return b->comm->rank == 0 ? report(b) : TALLY_OK;
}

static tally_status on_rank(tally_comm *c, const void *context)
{
    const job *j = context;
    bench b = {
        .job = j,
        .comm = c,
        .failed = json_array(),
        .curves = json_object(),
        .ranking = {.count = j->count,
                    .names = j->names,
                    .rounds = j->rounds,
                    .target = bench_target_is_set(&j->target),
                    .by_loss = j->target.loss > 0}
    };
    tally_status status = run(&b);

    if (c->rank == 0) warn_of_failures(&b, status ? tally_error_sentence() : "");
    for (int k = 0; k <= j->count; k++)
        bench_row_close(&b.entries[k]);
    json_decref(b.failed);
    json_decref(b.curves);
    bench_ranking_close(&b.ranking);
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
    } while (*list);
    return TALLY_OK;
}

static tally_status read_baseline(job *j)
{
    if (!wants_baseline(j)) return TALLY_OK;
    TALLY_TRY(bench_compare_check_baseline(j->baseline_words));
    TALLY_TRY(bench_candidate_read(&j->baseline, &j->call, j->baseline_words));
    return bench_candidate_resolve(&j->baseline, &j->call, judges_quality(j));
}

static tally_status read_values(void *context, const settings *given)
{
    job *j = context;

    (void)given;
    TALLY_TRY(read_target(j));
    TALLY_TRY(cli_sizes_count("rounds", j->round_words, 1, ROUNDS_MOST, &j->rounds));
    TALLY_TRY(bench_fairness_read(&j->fairness));
    j->fairness.rounds = j->rounds;
    j->fairness.target = bench_target_is_set(&j->target) ? &j->target : NULL;
    j->finishes |= j->fairness.same_recipe || j->fairness.trials;
    TALLY_TRY(read_strategies(j));
    TALLY_TRY(read_baseline(j));
    return j->fairness.same_recipe
               ? bench_candidate_open(&j->plain, &j->call, NULL, true)
               : TALLY_OK;
}

static const bench_topic topic = {
    .command = "tally bench train",
    .about =
        "Trains the same model on the same data with several strategies, in interleaved rounds,\n"
        "and ranks them by throughput, with the time of each phase of a step and the bytes sent.\n"
        "With --target, each trains until it reaches that accuracy on the validation set\n"
        "(--validate N) or else the test set, for at most --epochs or --steps. They are then\n"
        "ranked by training time, not counting evaluation. --target-loss does the same for a loss.\n\n"
        "Takes the options of tally train except --output, --trace and --strategy, and derives the\n"
        "same defaults. Without a target it measures 20 steps or --steps, rounded up to whole\n"
        "rounds of local steps. A strategy that is refused or diverges is left out, with a warning.\n"
        "Each row's recipe is shown, and a learning rate changes nothing else in it.\n"
        "--compare also takes compressors, and each entry may have its own options:\n\n"
        "    allreduce,vote:lr=1e-3,optimizer.beta=0.95,bf16,topk:k=0.001\n",
    .examples =
        "  tally launch -n 2 bench train --data digits --compare allreduce,vote,powersgd\n"
        "  tally bench train --comm sim:ranks=16,alpha=50e-6,beta=8e-9 --model.hidden 512x512\n"
        "  tally bench train --comm sim:ranks=4 --compare allreduce,topk --same-recipe --trials 8 --epochs 2\n"
        "  tally launch -n 4 bench train --target 0.95 --validate 200 --html costs.html --plots costs\n",
    .takes = bench_takes_run,
    .read = read_values,
    .run = on_rank,
};

tally_status bench_train(cli_failure *failure, int count, char *const *words)
{
    job j = {
        .compare = "allreduce,vote,powersgd,sparseloco,async,pdadmm",
        .round_words = "5",
        .baseline_words = "allreduce",
        .call = {&topic, failure, count, words, "auto"}
    };
    const cli_flag flags[] = {
        {"compare",         &j.compare,        NULL,        "NAMES",
         "strategies to compare (allreduce,vote,powersgd,sparseloco,async,pdadmm)"                          },
        {"baseline",        &j.baseline_words, NULL,        "SPEC",
         "the strategy of the row for one host, or none (allreduce)"                                        },
        {"rounds",          &j.round_words,    NULL,        "N",
         "runs of each strategy, with consecutive seeds (5)"                                                },
        {"target",          &j.target_words,   NULL,        "X",     "train to this accuracy, 0..1"         },
        {"target-accuracy", &j.target_words,   NULL,        "X",     "the same as --target"                 },
        {"target-loss",     &j.loss_words,     NULL,        "X",     "train to this loss instead"           },
        {"look-every",      &j.every_words,    NULL,        "N",
         "steps between evaluations (a tenth of an epoch)"                                                  },
        {"html",            &j.html.page,      NULL,        "FILE",  "also write the result as an HTML page"},
        {"finish",          NULL,              &j.finishes, NULL,
         "train to the end, for the final quality; the next two imply it"                                   },
        HTML_PLOTS_FLAG(j.html.plots),
        BENCH_FAIRNESS_FLAGS(j.fairness),
        CLI_PLUGIN_FLAG,
        CLI_NETWORK_FLAGS(j.call.network),
        BENCH_LAST_FLAGS(j.call),
    };
    tally_status status = bench_launch(&j.call, flags, &j);

    for (int k = 0; k < j.count; k++)
        bench_candidate_close(&j.candidates[k]);
    bench_candidate_close(&j.baseline);
    bench_candidate_close(&j.plain);
    return status;
}
