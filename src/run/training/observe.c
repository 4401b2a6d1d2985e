/* observe.c — what happens around the steps: metrics, evaluation, checkpoints, the end.
 *
 * One call after each step, on the ranks that hold the weights: all, unless the trainer
 * says otherwise.  They take the same branches, since the score, the step and the stop flag
 * they decide by are the same on each. */

#include "run/training/observe.h"

#include "base/clock.h"
#include "base/status.h"
#include "comm/monitor/trace.h"
#include "comm/monitor/watch.h"
#include "model/buffers.h"
#include "run/accounting.h"
#include "run/checkpoint/best.h"
#include "run/checkpoint/folder.h"
#include "run/checkpoint/policy.h"
#include "run/checkpoint/rollback.h"
#include "run/evaluation.h"
#include "run/health/replicas.h"
#include "run/health/warnings.h"
#include "run/internals.h"
#include "run/metrics/metrics.h"
#include "run/metrics/probes.h"
#include "run/metrics/timeline.h"
#include "train/batch.h"
#include "train/learner/learner.h"
#include "train/synchronous/report.h"

#include <math.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { ROWS_AT_A_TIME = 1024, ROWS_IN_A_BREATH = 128 }; /* in evaluation */

static tally_status metric(tally_run *run, const char *name, double value)
{
    return run->metrics ? tally_metric(run->metrics, name, run->step, value) : TALLY_OK;
}

tally_status tally_observe_metric(tally_run *run, const char *name, double value)
{
    return metric(run, name, value);
}

/* ---- evaluation ---- */

static tally_status score_share(tally_run *run, const tally_real *w, tally_split split,
                                tally_score *score)
{
    uint64_t rows[ROWS_AT_A_TIME];
    tally_sampler sampler = run->sampler; /* dealt among the holders, not the workers */

    sampler.size = run->crew->size;
    uint64_t share = tally_sampler_share(&sampler, split, run->crew->rank);
    uint64_t most = run->breathe ? ROWS_IN_A_BREATH : ROWS_AT_A_TIME;
    for (uint64_t first = 0; first < share; first += most) {
        size_t n = (size_t)(share - first < most ? share - first : most);

        tally_sampler_rows(&sampler, split, run->crew->rank, first, n, rows);
        tally_samples s = {.split = split, .rows = rows, .count = n, .weight = 1};
        TALLY_TRY(tally_learner_score(run->learner, w, s, score));
        if (run->breathe) TALLY_TRY(run->breathe(run));
    }
    return TALLY_OK;
}

static tally_status score_split(tally_run *run, tally_split split, tally_score *score)
{
    if (run->score) return run->score(run, split, score);
    tally_score mine = {0};
    tally_score *all = calloc((size_t)run->crew->size, sizeof *all);
    tally_status status =
        all ? TALLY_OK : TALLY_FAIL(MEMORY, "no memory for the scores");
    tally_real *w;

    *score = (tally_score){0};
    if (!status) status = tally_policy_weights(run, &w);
    if (!status && run->f->source) {
        rank_buffers_swap(&run->learner->buffers);
        status = score_share(run, w, split, &mine);
        rank_buffers_swap(&run->learner->buffers);
    }
    status = tally_agree(run->crew, status);
    if (!status) status = tally_gather_all(run->crew, &mine, sizeof mine, all);
    for (int r = 0; !status && r < run->crew->size; r++) {
        score->loss_sum += all[r].loss_sum;
        score->correct += all[r].correct;
        score->count += all[r].count;
    }
    free(all);
    return status;
}

tally_status tally_run_score(tally_run *run, tally_split split, tally_score *score)
{
    double begin = tally_trace_enter(run->comm);
    tally_status status = score_split(run, split, score);

    tally_trace_leave(run->comm, "evaluate", begin);
    return status;
}

static double share_of(double part, uint64_t count)
{
    return count ? part / (double)count : (double)NAN;
}

static tally_status evaluate(tally_run *run, tally_split split, const char *name,
                             double *accuracy, double *loss)
{
    tally_score score;
    char metric_name[64];

    TALLY_TRY(tally_run_score(run, split, &score));
    *loss = share_of(score.loss_sum, score.count);
    *accuracy =
        run->f->classifies ? share_of((double)score.correct, score.count) : (double)NAN;
    if (!score.count) return TALLY_OK;
    snprintf(metric_name, sizeof metric_name, "%s/loss", name);
    TALLY_TRY(metric(run, metric_name, *loss));
    double bits = tally_verdict_bits(run, split, *loss);
    snprintf(metric_name, sizeof metric_name, "%s/bits_per_byte", name);
    if (!isnan(bits)) TALLY_TRY(metric(run, metric_name, bits));
    snprintf(metric_name, sizeof metric_name, "%s/perplexity", name);
    if (!isnan(bits)) TALLY_TRY(metric(run, metric_name, exp(*loss)));
    snprintf(metric_name, sizeof metric_name, "%s/accuracy", name);
    return run->f->classifies ? metric(run, metric_name, *accuracy) : TALLY_OK;
}

/* ---- after each step ---- */

static tally_status compare_replicas(tally_run *run)
{
    double begin = tally_trace_enter(run->comm);
    tally_status status = tally_replicas_check(run, tally_policy_resyncs(run));

    tally_trace_leave(run->comm, "check weights", begin);
    return status;
}

bool tally_observe_due(const tally_run *run, uint64_t every)
{
    /* Or was, inside the steps that were taken as one. */
    return run->step % (every ? every : run->steps_per_epoch) <
           (run->joined ? run->joined : 1);
}

static tally_status log_counters(const tally_run *run)
{
    const job_counters counters = job_counters_of(run);

    return job_counters_log(&counters);
}

/* Where weights are elsewhere most of the time, checkpoints alone compare them. */
static bool compares(const tally_run *run)
{
    uint64_t every = run->options->replica_every;

    return every && tally_observe_due(run, every) && !run->snapshot &&
           run->crew->size > 1 && !tally_mix_differs(&run->mix, run->step);
}

static double samples_of_an_update(const tally_run *run)
{
    return (double)run->joined * (double)run->sampler.batch * (double)run->workers;
}

/* The numbers that a rule keeps: when it is time, and as soon as one turns from 0, by which
 * a rule says that it has become another. */
static tally_status log_rule(tally_run *run, bool due)
{
    const tally_slot *slots = run->rule.ops ? run->rule.ops->about.slots : NULL;
    uint64_t on = 0;

    for (size_t i = 0; slots && slots[i].name; i++) {
        if (slots[i].extent != TALLY_ONCE || slots[i].sharing != TALLY_SHARED) continue;
        double value = *(const double *)run->rule.state.at[i];
        uint64_t bit = value < 0 || value > 0 ? (uint64_t)1 << i : 0;
        char name[64];

        on |= bit;
        if (!due && !(bit & ~run_internals_of(run)->nonzero_scalars)) continue;
        snprintf(name, sizeof name, "rule/%s", slots[i].name);
        TALLY_TRY(metric(run, name, value));
    }
    run_internals_of(run)->nonzero_scalars = on;
    return TALLY_OK;
}

static tally_status log_epoch_so_far(tally_run *run, double rate)
{
    TALLY_TRY(metric(run, "train/loss", run->result.train_loss));
    if (!isnan(rate)) TALLY_TRY(metric(run, "rate", rate));
    if (run->growth.ops && trainer_batch_grows(run)) {
        TALLY_TRY(metric(run, "batch", samples_of_an_update(run)));
        TALLY_TRY(metric(run, "updates", *(const double *)run->trainer_state.at[0]));
    }
    if (run->result.lost_values)
        TALLY_TRY(metric(run, "lost_values", (double)run->result.lost_values));
    return log_counters(run);
}

static tally_status end_epoch(tally_run *run, bool saved)
{
    tally_result *result = &run->result;
    bool validates = run->sampler.validate_count > 0;

    if (validates)
        TALLY_TRY(evaluate(run, TALLY_VALIDATE, "validate", &result->validate_accuracy,
                           &result->validate_loss));
    if (run->observer.epoch_ended && run->comm->rank == 0)
        run->observer.epoch_ended(run->observer.context, run);
    return validates ? tally_best_update(run, saved) : TALLY_OK;
}

static tally_status stopped(const tally_run *run)
{
    char sentence[512];

    if (run->folder)
        snprintf(sentence, sizeof sentence,
                 "stopped by a signal after step %llu of %llu; go on with --resume %s",
                 (unsigned long long)run->step, (unsigned long long)run->steps,
                 tally_folder_path(run->folder));
    else
        snprintf(
            sentence, sizeof sentence,
            "stopped by a signal after step %llu of %llu; without --out nothing is kept",
            (unsigned long long)run->step, (unsigned long long)run->steps);
    return tally_error_adopt(TALLY_FAIL(STOPPED, "%s", sentence), sentence);
}

tally_status tally_observe_step(tally_run *run, const tally_score *score, double rate,
                                bool stop)
{
    double *loss_sum = run->state.at[LOSS_SUM], *count = run->state.at[COUNT];
    bool last = run->step == run->steps, epoch = run->step % run->steps_per_epoch == 0;

    tally_watch_step(run->comm, run->step + 1);
    run->result.samples += score->count;
    *loss_sum += score->loss_sum;
    *count += (double)score->count;
    run->result.train_loss = *count > 0 ? *loss_sum / *count : (double)NAN;
    if (run->observer.stepped && run->comm->rank == 0)
        run->observer.stepped(run->observer.context, run, run->step,
                              share_of(score->loss_sum, score->count), rate);
    if (compares(run)) TALLY_TRY(compare_replicas(run));
    bool saves = last || stop || tally_observe_due(run, run->options->checkpoint_every);
    /* A run that goes on counts from 0: what came before stands at its first step. */
    bool due = saves || epoch || tally_observe_due(run, run->options->log_every);
    if (due) TALLY_TRY(log_epoch_so_far(run, rate));
    TALLY_TRY(log_rule(run, due));
    TALLY_TRY(tally_probes_step(run, score, rate));
    if (epoch || last) *loss_sum = *count = 0;
    /* Saved first: a trainer that goes on during the evaluation is at this step now. */
    if (saves) TALLY_TRY(tally_policy_save(run));
    if (epoch || last) TALLY_TRY(end_epoch(run, saves));
    if (stop && !last) return stopped(run);
    return tally_rollback_save(run, false);
}

/* ---- the end ---- */

/* Whoever went on with a run that has come to its end finds the line there, unless the
 * one before was killed while it evaluated. */
static tally_status evaluate_once(tally_run *run, tally_split split, const char *name,
                                  double *accuracy, double *loss)
{
    tally_metrics *metrics = run->metrics;
    char line[64];
    bool told;

    snprintf(line, sizeof line, "%s/loss", name);
    TALLY_TRY(tally_metrics_hold(metrics, line, run->step, &told));
    if (told) run->metrics = NULL;
    tally_status status = evaluate(run, split, name, accuracy, loss);
    run->metrics = metrics;
    return status;
}

/* Ranks that held different weights or buffers end with what was evaluated and saved. */
static tally_status settle(tally_run *run)
{
    tally_real *w;

    if (!tally_mix_differs(&run->mix, run->step) && !run->f->kept.length)
        return TALLY_OK;
    TALLY_TRY(tally_policy_weights(run, &w));
    if (w != run->w) memcpy(run->w, w, run->f->layout.length * sizeof *w);
    tally_buffers_restore(run->f, run->learner->buffers.mean);
    return TALLY_OK;
}

static tally_status evaluate_at_end(tally_run *run, bool again)
{
    tally_status (*how)(tally_run *, tally_split, const char *, double *, double *) =
        again ? evaluate_once : evaluate;
    tally_result *r = &run->result;

    TALLY_TRY(how(run, TALLY_TEST, "test", &r->test_accuracy, &r->test_loss));
    if (run->sampler.validate_count && isnan(r->validate_loss))
        TALLY_TRY(how(run, TALLY_VALIDATE, "validate", &r->validate_accuracy,
                      &r->validate_loss));
    TALLY_TRY(tally_metrics_flush(run->metrics));
    return TALLY_OK;
}

static tally_status train_and_evaluate(tally_run *run)
{
    tally_result *result = &run->result;
    uint64_t before = run->step;

    result->validate_accuracy = result->validate_loss = (double)NAN;
    result->test_accuracy = result->test_loss = result->train_loss = (double)NAN;
    result->start_seconds = tally_process_seconds();
    tally_watch_step(run->comm, run->step + 1);
    if (run->step < run->steps) TALLY_TRY(log_counters(run));
    TALLY_TRY(tally_rollback_save(run, true));
    TALLY_TRY(run->trainer->train(run));
    tally_trace_do(run->comm, "finish");
    result->steps = run->step;
    if (!run->crew) return TALLY_OK;
    const job_counters counters = job_counters_of(run);
    if (tally_trainer_has(run->trainer, TALLY_LOSES_RANKS))
        TALLY_TRY(job_counters_log_server(&counters, result->tale));
    else
        TALLY_TRY(job_counters_log_ranks(&counters, run->step - before, result));
    TALLY_TRY(evaluate_at_end(run, run->step == before));
    TALLY_TRY(settle(run));
    return tally_policy_check_folder(run);
}

/* After a failure that all ranks know of they are all still there. */
static bool may_meet(const tally_run *run, tally_status status)
{
    bool ends_well = status == TALLY_OK || status == TALLY_STOPPED;
    bool agreed = status == TALLY_OK || tally_error_agreed();

    return !run->comm->ragged && agreed &&
           (ends_well || !tally_trainer_has(run->trainer, TALLY_LOSES_RANKS));
}

tally_status tally_run_train(tally_run *run)
{
    tally_status status = train_and_evaluate(run);
    tally_error error;

    if (!status) tally_report_sparsity(run);
    if (!may_meet(run, status)) return status;
    tally_error_save(&error);
    tally_status written = tally_timeline_write(run->timeline);
    if (!status) return written;
    tally_error_restore(&error);
    return status;
}
