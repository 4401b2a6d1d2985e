/* trial.c — trains trials on the ranks of a group.
 *
 * The leader asks the scheduler for a trial, or whether to prune it, and broadcasts
 * the reply.  Each rank opens a new run for each trial.
 *
 * Rank 0 also trains, and serves the scheduler between its steps.  A trial that
 * diverges or has invalid options fails alone; the search continues. */

#include "comm/comm.h"
#include "plan/request/names.h"
#include "run/config/config.h"
#include "run/internals.h"
#include "tools/tune/tune.h"

#include <math.h>
#include <stdlib.h>
#include <string.h>

typedef struct trial {
    tune_group *group;
    tune_reply reply;
    tune_report report;
    step_hook hook;
} trial;

/* The first rank of c asks the scheduler, and all get the reply. */
static tally_status ask(const trial *t, tally_comm *c, tune_reply *reply)
{
    const tune_group *g = t->group;
    tally_status status = TALLY_OK;

    if (c->rank == 0)
        status = g->scheduler ? tune_scheduler_answer(g->scheduler, &t->report, reply)
                              : tune_scheduler_ask(g->all, &t->report, reply);
    TALLY_TRY(tally_agree(c, status));
    return comm_broadcast(c, 0, reply, sizeof *reply);
}

/* ---- during a trial ---- */

static void take_result(trial *t, const tally_run *run)
{
    const tally_result *r = &run->result;
    double loss = isnan(r->validate_loss) ? (double)INFINITY : r->validate_loss;

    t->report.loss = loss;
    t->report.accuracy = r->validate_accuracy;
    t->report.epochs = run->step / run->steps_per_epoch;
}

/* Asks the search whether to stop this trial early; runs on all ranks that hold weights. */
static tally_status check_pruning(trial *t, tally_run *run)
{
    tune_reply reply = {0};

    take_result(t, run);
    t->report.check_epoch = t->report.epochs;
    TALLY_TRY(ask(t, run->crew, &reply));
    t->report.check_epoch = 0;
    t->reply.next_check = reply.next_check;
    t->report.cut = run->enough = !reply.continues;
    return TALLY_OK;
}

static tally_status after_step(void *context, const step_event *event)
{
    trial *t = context;
    tally_run *run = event->run;

    if (t->group->scheduler)
        TALLY_TRY(tune_scheduler_serve(t->group->scheduler, false));
    if (run->step == run->steps || run->step % run->steps_per_epoch != 0)
        return TALLY_OK;
    return run->step / run->steps_per_epoch == t->reply.next_check
               ? check_pruning(t, run)
               : TALLY_OK;
}

static tally_status train(trial *t, tally_run *run, tally_comm *c)
{
    const tune_plan *plan = t->group->plan;

    TALLY_TRY(run_open_settings(run));
    TALLY_TRY(tune_settings_take(run->config, plan, t->reply.at, t->group->validate));
    TALLY_TRY(tally_run_open(run, c));
    if (plan->train) return plan->train(plan->context, run, &t->report.loss);
    t->hook = (step_hook){.call = after_step, .context = t};
    run_hooks_add(run, &t->hook);
    run_internals_of(run)->intervals.evaluates_each_epoch = true;
    TALLY_TRY(tally_run_train(run));
    take_result(t, run);
    return TALLY_OK;
}

/* ---- after a trial ---- */

/* Whether the error affects only this trial. */
static bool is_trial_error(const tally_comm *c, tally_status status)
{
    if (c->size > 1 && !tally_error_agreed()) return false;
    return status == TALLY_DIVERGED || status == TALLY_OPTION ||
           status == TALLY_UNSUPPORTED || status == TALLY_MEMORY;
}

static tally_status record_failure(trial *t, const tally_comm *c, tally_status status)
{
    tune_report *r = &t->report;

    if (status == TALLY_STOPPED) {
        r->stopped = !r->cut;
    } else if (status && is_trial_error(c, status)) {
        r->loss = (double)INFINITY;
        snprintf(r->why, sizeof r->why, "%s", tally_error_sentence());
    } else {
        return status;
    }
    tally_error_clear();
    return TALLY_OK;
}

/* Closing is collective, so it is skipped after an error that other ranks may not
 * know. */
static void close_comm(tally_comm *c, tally_status status)
{
    if (!status || c->size == 1 || tally_error_agreed()) tally_comm_close(c);
}

/* Each trial has its own communicator: pending messages of a failed one reach no
 * other. */
static tally_status run_trial(trial *t)
{
    tune_group *g = t->group;
    tally_run run = {0};
    tally_comm *c;

    TALLY_TRY(tally_comm_split(g->comm, 0, g->comm->rank, &c));
    double begin = tally_now(g->comm);
    t->report = (tune_report){
        .trial = t->reply.trial, .loss = (double)INFINITY, .accuracy = (double)NAN};
    tally_status status = record_failure(t, c, train(t, &run, c));
    t->report.seconds = tally_now(g->comm) - begin;
    tally_run_close(&run);
    close_comm(c, status);
    return status;
}

tally_status tune_group_work(tune_group *g)
{
    trial t = {.group = g, .report = {.trial = -1}};

    do {
        TALLY_TRY(ask(&t, g->comm, &t.reply));
        if (t.reply.trial >= 0) TALLY_TRY(run_trial(&t));
    } while (t.reply.trial >= 0);
    return g->scheduler ? tune_scheduler_serve(g->scheduler, true) : TALLY_OK;
}

/* ---- before the first trial ---- */

static tally_status check_run(tune_group *g, const tally_run *run,
                              const tally_search *s)
{
    const tally_search_ops *ops = s->ops;
    uint64_t epochs = run->steps / run->steps_per_epoch;

    if (!run->f->source)
        return TALLY_FAIL(
            OPTION,
            "tally tune needs a validation set, but trainer %s uses no data set",
            run->trainer->about.name);
    if (run->sampler.validate_count == 0) g->validate = run->source.train_count / 10;
    if (run->sampler.validate_count == 0 && g->validate == 0)
        return TALLY_FAIL(OPTION,
                          "%llu samples are too few to hold out a validation set",
                          (unsigned long long)run->source.train_count);
    if (ops->next && ops->next(s, 0) >= epochs)
        return TALLY_FAIL(
            OPTION,
            "search %s prunes trials between epochs, first after epoch %llu, "
            "but a trial has only %llu; increase --epochs",
            ops->about.name, (unsigned long long)ops->next(s, 0),
            (unsigned long long)epochs);
    return TALLY_OK;
}

/* The position of the lowest number in a range. */
static double lowest_of(const tally_range *r)
{
    double at = 0, lowest = (double)INFINITY;
    char text[TALLY_CHOSEN_MOST];

    for (int i = 0; i < r->count; i++) {
        tally_range_print(r, (i + 0.5) / r->count, text);
        if (strtod(text, NULL) >= lowest) continue;
        lowest = strtod(text, NULL);
        at = (i + 0.5) / r->count;
    }
    return at;
}

/* A high rate alone selects SGD, so all trials get the recipe of the lowest one. */
static const char *recipe_for_all(const tally_run *lowest)
{
    const settings *s = lowest->config;

    if (tally_settings_winner(s, "rule")) return NULL;
    return s->mode != PLAN_FIXED ? "derived" : s->why_fixed ? "manual" : NULL;
}

tally_status tune_group_prepare(tune_group *g, const tally_search *s)
{
    double at[TALLY_RANGES_MOST] = {0};
    char field[TALLY_LABEL_MOST];
    tally_run run = {0};
    tally_comm *c;

    for (size_t d = 0; d < g->plan->range_count; d++) {
        const tally_range *r = &g->plan->ranges[d];

        at[d] = strcmp(tally_config_field(r->name, field), "rate") == 0 ? lowest_of(r)
                                                                        : 0.5;
    }
    TALLY_TRY(tally_comm_split(g->comm, 0, g->comm->rank, &c));
    tally_status status = run_open_settings(&run);

    if (!status) status = tune_settings_take(run.config, g->plan, at, 0);
    if (!status) status = tally_run_open(&run, c);
    if (!status) status = tally_agree(c, check_run(g, &run, s));
    if (!status) g->plan->recipe = recipe_for_all(&run);
    tally_run_close(&run);
    close_comm(c, status);
    return status;
}
