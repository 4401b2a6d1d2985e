/* tuning.c — tunes a row of a benchmark with the search of `tally tune`.
 *
 * Every row gets the same number of trials and the same validation set, and with a target the
 * fastest trial wins: Dahl et al., Benchmarking Neural Network Training Algorithms, 2023,
 * arXiv:2306.07179.  No measured run has the seed of the trials.
 *
 * By default the trials vary the learning rate, or ADMM's rho, from 1/16 to 16 times the row's value,
 * which is the first trial.  Without a validation set, a tenth of the training set is held out. */

#include "base/option.h"
#include "plan/method/auto_options.h"
#include "plan/plan.h"
#include "tools/bench/html/html.h"
#include "tools/bench/runner/runner.h"
#include "tools/tune/tune.h"

#include <inttypes.h>
#include <math.h>
#include <stdlib.h>
#include <string.h>

enum { RANGE_FACTOR = 16 }; /* on each side of the default */

typedef struct tuner {
    tune_plan plan;
    const bench_target *target;
    double first_seconds; /* of the first trial that has reached the target */
} tuner;

/* With a target, a trial that reaches it scores below 1, and any other above. */
static tally_status train_trial(void *context, tally_run *run, double *score)
{
    tuner *t = context;
    bench_account account;

    if (t->target)
        TALLY_TRY(tally_agree(run->comm, bench_target_check(t->target, run)));
    TALLY_TRY(bench_account_take(
        run, (bench_extent){.target = t->target, .is_whole = !t->target}, &account));
    const double seconds = account.arrival.seconds;

    if (account.arrival.there > 0) {
        if (!(t->first_seconds > 0)) t->first_seconds = seconds;
        *score = seconds > 0 ? seconds / (seconds + t->first_seconds) : 0;
    } else if (!isnan(run->result.validate_loss)) {
        *score = run->result.validate_loss + (t->target ? 1 : 0);
    }
    return TALLY_OK;
}

/* ADMM has its penalty in place of a learning rate. */
static tally_status vary_default(tune_plan *plan, const tally_run *run)
{
    const bool has_rate =
        tally_selection_option(&((const settings *)run->config)->selection, "rate")
            ->read;
    char text[TALLY_OPTION_TEXT_MOST], range[96];
    const double value =
        has_rate ? run->options->rate
                 : strtod(tally_options_get(&run->trainer->about, run->trainer_options,
                                            "rho", text),
                          NULL);

    if (!(value > 0))
        return TALLY_FAIL(
            OPTION, "there is no learning rate to tune; name an option with --vary");
    snprintf(range, sizeof range, "%s=%.6g..%.6g", has_rate ? "lr" : "trainer.rho",
             value / RANGE_FACTOR, value * RANGE_FACTOR);
    plan->starts_at_center = true;
    return tune_settings_vary(plan, range);
}

/* A given value would otherwise turn off the optimizer that auto has chosen. */
static tally_status keep_choices(settings *request, const tally_run *run)
{
    if (!auto_is_requested(request) || tally_settings_given(request, "rule") ||
        !run->rule.ops)
        return TALLY_OK;
    return tally_settings_set(request, "rule", run->rule.ops->about.name);
}

/* run: the row at its defaults. */
static tally_status make_plan(tune_plan *plan, const bench_fairness *f,
                              settings *request, const tally_run *run)
{
    char seed[24];

    for (size_t i = 0; f->vary[i]; i++)
        TALLY_TRY(tune_settings_vary(plan, f->vary[i]));
    if (!f->vary[0]) TALLY_TRY(vary_default(plan, run));
    TALLY_TRY(keep_choices(request, run));
    TALLY_TRY(tally_settings_copy(&plan->asked, request, NULL));
    snprintf(seed, sizeof seed, "%" PRIu64, run->options->seed + f->rounds);
    TALLY_TRY(tally_settings_set(&plan->asked, "seed", seed));
    return plan_resolve(&plan->asked);
}

/* Rank 0 has the best values as "NAME=VALUE NAME=VALUE". */
static tally_status adopt(bench_row *row, tally_comm *c)
{
    settings *request = &row->adjusted->given;
    char values[TALLY_RANGES_MOST * (TALLY_LABEL_MOST + TALLY_CHOSEN_MOST)] = "",
                                                        *rest = values;
    tally_status status = TALLY_OK;

    snprintf(values, sizeof values, "%s", html_text(row->tuning, "tuned"));
    TALLY_TRY(comm_broadcast(c, 0, values, sizeof values));
    while (rest && !status) {
        const char *name = strsep(&rest, "="), *value = strsep(&rest, " ");

        status = tally_settings_set(request, name, value ? value : "");
    }
    return tally_agree(c, status ? status : plan_resolve(request));
}

static tally_status record(bench_row *row, const tune_plan *plan,
                           const tally_trial *best)
{
    TALLY_SCOPED_STRBUF values = {0};
    json_t *ranges = json_array();

    for (size_t d = 0; d < plan->range_count; d++)
        json_array_append_new(ranges, json_string(plan->ranges[d].text));
    tune_settings_values(plan, best->at, &values);
    row->tuning = json_pack("{s:s s:I s:o s:b}", "tuned", values.at, "trials",
                            (json_int_t)plan->trials, "ranges", ranges, "at_edge",
                            tune_settings_check_edges(plan, best->at, row->name));

    return !row->tuning ? TALLY_FAIL(MEMORY, "no memory for the tuned values")
                        : TALLY_OK;
}

static tally_status search(tuner *t, bench_row *row, const bench_fairness *f,
                           tally_comm *c)
{
    settings *request = &row->adjusted->given;
    tally_run run = {0};
    job_kind *kind = &request->job;
    const job_kind measured = *kind;
    tally_trial best;

    kind->allows_fewer_hosts = false; /* all ranks take part in a search */
    tally_status status = bench_candidate_open_run(row->adjusted, c, 0, NULL, &run);

    if (!status) status = tally_agree(c, make_plan(&t->plan, f, request, &run));
    *kind = measured;
    tally_run_close(&run);
    TALLY_TRY(status);
    bool is_tuned = row->tuning != NULL; /* by an earlier command */

    TALLY_TRY(comm_broadcast(c, 0, &is_tuned, sizeof is_tuned));
    if (is_tuned) return adopt(row, c);
    if (c->rank == 0 && !f->quiet)
        fprintf(stderr, "tuning %s with %" PRIu64 " trials\n", row->name, f->trials);
    TALLY_TRY(tune_search_best(&t->plan, c, &best));
    TALLY_TRY(tally_agree(c, c->rank == 0 ? record(row, &t->plan, &best) : TALLY_OK));
    return adopt(row, c);
}

tally_status bench_row_tune(bench_row *row, const bench_fairness *f, tally_comm *c)
{
    tuner t = {.target = f->target};

    t.plan = (tune_plan){.search = "gaussian",
                         .trials = f->trials,
                         .together = (uint64_t)c->size,
                         .quiet = true,
                         .covers_grid = true,
                         .train = train_trial,
                         .context = &t};
    const tally_status status = search(&t, row, f, c);

    tally_settings_close(&t.plan.asked);
    return status;
}
