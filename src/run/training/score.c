/* score.c — evaluates a run's weights on the validation or the test set.
 *
 * The samples are divided among the ranks that hold weights.  Their scores are added in
 * rank order, so that each of them gets the same bits.  Other ranks help if it takes long (team.c). */

#include "run/training/score.h"

#include "base/scalar.h"
#include "comm/collective/records/fold.h"
#include "comm/monitor/trace.h"
#include "comm/transport/sim/sim.h"
#include "data/holdout.h"
#include "model/forward_gradient.h"
#include "model/score.h"
#include "run/accounting.h"
#include "run/checkpoint/policy.h"
#include "run/evaluation.h"
#include "run/internals.h"
#include "run/metrics/metrics.h"
#include "run/metrics/rewards.h"
#include "run/setup/earlier_samples.h"
#include "run/setup/stages.h"
#include "run/training/interrupt.h"
#include "run/training/team.h"

#include <math.h>
#include <stdio.h>

/* Samples in one call of the objective if the trainer must poll in between. */
enum { CHUNK_BETWEEN_POLLS = 128 };

static tally_status score_own_samples(tally_run *run, tally_comm *among,
                                      const tally_real *w, tally_split split,
                                      uint64_t max, auc_recorder *recorder,
                                      tally_score *score)
{
    scoring s = {run, w, run_subset_part(run, split, max, run_replicas_of(run, among)),
                 recorder};
    const uint64_t count = s.samples.count;
    evaluation_poll poll;
    tally_status status = TALLY_OK;

    TALLY_TRY(
        evaluation_poll_open(&poll, run, among, s.samples.min_count,
                             run->breathe ? CHUNK_BETWEEN_POLLS : MAX_SCORED_AT_ONCE));
    s.chunk = poll.chunk;
    if (among == run->crew && run->learner->control.evaluation_team)
        return evaluation_team_score(&s, poll.next, score);
    for (uint64_t first = 0;
         evaluation_poll_continues(&poll, first, &status) && first < count;
         first += s.chunk) {
        status = scoring_add(&s, (tally_span){first, tally_min(count - first, s.chunk)},
                             score);
        if (!status && run->breathe) status = run->breathe(run);
    }
    return status;
}

static void start_recording(const tally_run *run, auc_recorder *recorder)
{
    if (recorder) auc_start(recorder, &tally_net_graphs(&run->net)->loss);
}

static tally_status score_by_trainer(tally_run *run, tally_split split,
                                     auc_recorder *recorder, tally_score *score)
{
    start_recording(run, recorder);
    const tally_status status = run->score(run, split, score);

    auc_stop(recorder);
    sim_charge_evaluation(run->comm, score->count / (uint64_t)run->comm->size);
    return status;
}

static const trainer_serving *serving_of(const tally_run *run)
{
    return run->breathe ? &run->learner->control.serving : NULL;
}

/* Uses the mean of the ranks' weights and buffers. */
static tally_status score_locally(tally_run *run, tally_split split, uint64_t max,
                                  auc_recorder *recorder, tally_score *score)
{
    tally_real *w;

    TALLY_TRY(tally_policy_weights(run, serving_of(run), &w));
    if (!run->f->source) return TALLY_OK;
    rank_buffers_swap(&run->learner->buffers);
    start_recording(run, recorder);
    tally_status status =
        score_own_samples(run, run->crew, w, split, max, recorder, score);
    auc_stop(recorder);
    rank_buffers_swap(&run->learner->buffers);
    return status;
}

static void add_score(const void *context, void *sum, const void *record)
{
    (void)context;
    tally_score_add(sum, record);
}

/* *score <- its sum over the ranks.  status: of computing it. */
static tally_status add_scores(const tally_run *run, tally_comm *c, tally_status status,
                               tally_score *score)
{
    status = serving_agree(serving_of(run), c, status);
    if (!status) status = tally_fold_record(c, score, sizeof *score, add_score, NULL);
    if (status) *score = (tally_score){0};
    return status;
}

static bool has_two_classes(const tally_run *run)
{
    return tally_is_net(&run->net) && run->source.classes == 2 &&
           tally_source_has_classes(&run->source) && run->net.source->classes == 2;
}

tally_status run_score_subset(tally_run *run, tally_split split, uint64_t max,
                              tally_score *score, double *auc)
{
    __attribute__((cleanup(auc_close))) auc_recorder margins = {0};
    auc_recorder *recorder = auc && has_two_classes(run) ? &margins : NULL;

    *score = (tally_score){0};
    if (auc) *auc = (double)NAN;
    TALLY_TRY(run_usage_settle(run));
    const comm_purpose before = comm_usage_switch(run->comm, COMM_EVALUATION);
    tally_status status =
        run->score ? score_by_trainer(run, split, recorder, score)
                   : add_scores(run, run->crew,
                                score_locally(run, split, max, recorder, score), score);

    if (!status && recorder && score->count)
        status = auc_compute(recorder, run->crew, score->count,
                             run_internals_of(run)->data_host != NULL, auc);
    comm_usage_switch(run->comm, before);
    return status;
}

tally_status run_score_initial(tally_run *run, tally_split split, uint64_t max,
                               tally_score *score)
{
    *score = (tally_score){0};
    return add_scores(
        run, run->comm,
        score_own_samples(run, run->comm, run->w, split, max, NULL, score), score);
}

tally_status run_score_split(tally_run *run, tally_split split, tally_score *score,
                             double *auc)
{
    *score = (tally_score){0};
    TALLY_TRY(run_check_scored_split(run, split));
    const run_task *task = &run_internals_of(run)->task;
    double begin = tally_trace_enter(run->comm);

    if (split == TALLY_TEST) run_task_begin_test(task, run);
    tally_status status = run_score_subset(run, split, UINT64_MAX, score, auc);
    if (!status) status = tally_regression_complete(run, split);
    if (!status && split == TALLY_TEST && score->count)
        status = run_task_log_test(task, run);
    tally_trace_leave(run->comm, "evaluate", begin);
    return status;
}

tally_status tally_run_score(tally_run *run, tally_split split, tally_score *score)
{
    return run_score_split(run, split, score, NULL);
}

double run_auc(const tally_run *run, tally_split split)
{
    return run->internals && has_two_classes(run)
               ? run_internals_of(run)->outcome.auc[split]
               : (double)NAN;
}

/* ---- results and metrics ---- */

enum { NAME_MOST = 64 };

static const char *metric_name(tally_split split, const char *what,
                               char name[NAME_MOST])
{
    snprintf(name, NAME_MOST, "%s/%s", split == TALLY_TEST ? "test" : "validate", what);
    return name;
}

static tally_status log_result(tally_run *run, tally_split split, double loss,
                               double accuracy)
{
    double bits = tally_bits_per_byte(run, split, loss);
    tally_regression fit = tally_regression_of(run, split, loss);
    char name[NAME_MOST];

    TALLY_TRY(run_log(run, metric_name(split, "loss", name), loss));
    if (!isnan(fit.rmse)) {
        TALLY_TRY(run_log(run, metric_name(split, "rmse", name), fit.rmse));
        TALLY_TRY(run_log(run, metric_name(split, "r2", name), fit.r2));
    }
    if (!isnan(bits)) {
        TALLY_TRY(run_log(run, metric_name(split, "bits_per_byte", name), bits));
        TALLY_TRY(run_log(run, metric_name(split, "perplexity", name), exp(loss)));
    }
    if (!run->f->classifies) return TALLY_OK;
    if (!isnan(run_auc(run, split)))
        TALLY_TRY(run_log(run, metric_name(split, "auc", name), run_auc(run, split)));
    return run_log(run, metric_name(split, "accuracy", name), accuracy);
}

tally_status run_evaluate(tally_run *run, tally_split split)
{
    tally_result *r = &run->result;
    double *loss = split == TALLY_TEST ? &r->test_loss : &r->validate_loss;
    double *accuracy = split == TALLY_TEST ? &r->test_accuracy : &r->validate_accuracy;
    tally_score score;

    run_rewards_begin_evaluation(run);
    TALLY_TRY(run_score_split(run, split, &score,
                              &run_internals_of(run)->outcome.auc[split]));
    TALLY_TRY(run_rewards_log_evaluation(run, split));
    *loss = *accuracy = (double)NAN;
    if (!score.count) return TALLY_OK;
    *loss = score.loss_sum / (double)score.count;
    run_internals_of(run)->outcome.has_bad_loss[split] = !isfinite(*loss);
    if (run->f->classifies) *accuracy = (double)score.correct / (double)score.count;
    return log_result(run, split, *loss, *accuracy);
}

tally_status run_evaluate_again(tally_run *run, tally_split split)
{
    tally_metrics *metrics = run->metrics;
    char name[NAME_MOST];
    bool logged;

    TALLY_TRY(tally_metrics_hold(metrics, metric_name(split, "loss", name), run->step,
                                 &logged));
    if (logged) run->metrics = NULL;
    tally_status status = run_evaluate(run, split);
    run->metrics = metrics;
    return status;
}
