/* baseline.c — compares the saved model with one that needs no training.
 *
 *     classes, tokens    the frequencies of the labels, and the most frequent one
 *     two classes        also a random ranking, whose AUC is 0.5
 *     a regression       the mean of the targets
 *     fine-tuning        also the initial weights, on the same samples
 *
 * The samples are those of the test set, else of the validation set, else some training samples. */

#include "run/health/baseline.h"

#include "base/allocation.h"
#include "base/scalar.h"
#include "comm/comm.h"
#include "data/holdout.h"
#include "data/sparse_rows.h"
#include "model/forward_gradient.h"
#include "model/net.h"
#include "parallel/attack/attack.h"
#include "plan/request/settings.h"
#include "run/accounting.h"
#include "run/internals.h"
#include "run/metrics/metrics.h"
#include "run/training/score.h"
#include "train/common/observer.h"
#include "train/trainer.h"

#include <math.h>
#include <stdio.h>

enum {
    MAX_LABELS = 1 << 16,
    MAX_SCORED = 256,
    MIN_SCORED = 8,
    MAX_TABLE_SCORED = 8192
};

static const double min_gain = 0.1;       /* of the baseline's loss */
static const double min_corrected = 0.05; /* of its errors */

static bool has(const tally_run *run, const char *word)
{
    return tally_selection_has(&((const settings *)run->config)->selection, word);
}

static bool is_supervised(const tally_run *run)
{
    return !run->objective && !run->trainer->objective && tally_is_net(&run->net) &&
           !has(run, "task") && run_is_meant_to_learn(run);
}

static tally_split split_of(const tally_run *run)
{
    return run->sampler.test_count       ? TALLY_TEST
           : run->sampler.validate_count ? TALLY_VALIDATE
                                         : TALLY_TRAIN;
}

static const char *split_name(const tally_run *run)
{
    static const char *const names[] = {"training", "validation", "test"};

    return names[split_of(run)];
}

/* An evaluation of so many costs about 2 % of the training. */
static uint64_t affordable_samples(const tally_run *run, double min, double max)
{
    const double trained =
        (double)run->steps * (double)run->sampler.batch * run->workers;

    return (uint64_t)fmin(fmax(trained / 16, min), max);
}

static double mean_loss(tally_score score)
{
    return score.count ? score.loss_sum / (double)score.count : (double)NAN;
}

/* ---- the initial weights ---- */

/* A resumed run finds their score in its metrics. */
tally_status run_baseline_begin(tally_run *run)
{
    initial_score *initial = &run_internals_of(run)->outcome.before_tuning;
    tally_status status = TALLY_OK;
    tally_score score;

    if (!is_supervised(run) || !run_fine_tunes(run) ||
        !tally_trainer_has(run->trainer, TALLY_STEPS_BY_RULE))
        return TALLY_OK;
    status = tally_metrics_find(run->metrics, "initial/loss", &initial->loss);
    if (!status)
        status = tally_metrics_find(run->metrics, "initial/samples", &initial->samples);
    if (run->step > 0 && !(initial->samples >= 1 && initial->samples <= MAX_SCORED))
        initial->samples = 0;
    TALLY_TRY(tally_agree(run->comm, status));
    TALLY_TRY(comm_broadcast(run->comm, 0, initial, sizeof *initial));
    if (!isnan(initial->samples)) return TALLY_OK;
    const uint64_t samples = affordable_samples(run, MIN_SCORED, MAX_SCORED);

    TALLY_TRY(run_score_initial(run, split_of(run), samples, &score));
    *initial = (initial_score){mean_loss(score), (double)samples};
    TALLY_TRY(run_log(run, "initial/loss", initial->loss));
    return run_log(run, "initial/samples", initial->samples);
}

static tally_status compare_with_initial(tally_run *run, char *finding, size_t size)
{
    const initial_score *initial = &run_internals_of(run)->outcome.before_tuning;
    tally_score score;

    if (!(initial->samples >= 1 && initial->samples <= MAX_SCORED)) return TALLY_OK;
    TALLY_TRY(
        run_score_subset(run, split_of(run), (uint64_t)initial->samples, &score, NULL));
    if (mean_loss(score) >= initial->loss)
        snprintf(finding, size,
                 "its loss on %s samples is %.4g, and was %.4g before fine-tuning",
                 split_name(run), mean_loss(score), initial->loss);
    return TALLY_OK;
}

/* ---- the best constant prediction ---- */

typedef struct quality {
    double loss, accuracy, auc; /* NAN: unknown */
    double samples;
} quality;

static quality of_frequencies(const uint64_t *counts, size_t classes, double total)
{
    quality q = {.samples = total};

    for (size_t c = 0; c < classes; c++) {
        const double p = (double)counts[c] / total;

        if (counts[c]) q.loss -= p * log(p);
        q.accuracy = fmax(q.accuracy, p);
    }
    return q;
}

static tally_status find_constant(const tally_run *run, uint64_t max_rows, quality *q)
{
    const tally_source *s = &run->source;
    const size_t labels = tally_max(s->labels, 1);
    const sample_subset subset =
        run_subset(run, split_of(run), tally_min(max_rows, MAX_LABELS / labels + 1));
    const bool is_held_out = subset.split == TALLY_VALIDATE && run->sampler.held_out;
    TALLY_SCOPED uint64_t *counts = tally_allocate(s->classes, sizeof *counts);
    TALLY_SCOPED tally_real *x = tally_allocate(s->features, sizeof *x);
    TALLY_SCOPED int32_t *label = tally_allocate(labels, sizeof *label);
    double total = 0, sum = 0, squares = 0;

    if (!counts || !x || !label)
        return TALLY_FAIL(MEMORY, "no memory to count the labels");
    for (uint64_t i = 0; i < subset.count; i++) {
        const uint64_t row = run_subset_row(&subset, i);

        TALLY_TRY(tally_fetch_labels(s, is_held_out ? TALLY_TRAIN : subset.split, &row,
                                     1, x, label));
        for (size_t k = 0; k < labels; k++) {
            const double target = label[k] * TALLY_TARGET_UNIT;

            if (label[k] >= 0 && (size_t)label[k] < s->classes) counts[label[k]]++;
            total++;
            sum += target;
            squares += target * target;
        }
    }
    *q = s->classes > 1
             ? of_frequencies(counts, s->classes, total)
             : (quality){squares / total - (sum / total) * (sum / total), (double)NAN};
    return TALLY_OK;
}

/* Accuracy says little about rare or noisy classes.  An AUC must be two standard errors above 0.5,
 * and higher if the probabilities are no better than constant ones. */
static bool beats_frequencies(quality model, quality constant)
{
    const double p = constant.accuracy;

    if (isnan(model.auc))
        return p > 0.6 && model.loss < (1 - min_gain / 2) * constant.loss;
    const double error = 1 / sqrt(12 * constant.samples * p * (1 - p));

    if (model.auc < 0.5 + 2 * error) return false;
    return model.loss < 0.995 * constant.loss ? model.auc > 0.55
                                              : p > 0.6 && model.auc > 0.65;
}

/* An overconfident classifier has a high loss, so its loss counts only if it has also removed less
 * than a third of the baseline's errors, and has not fitted its training samples either. */
static void compare_classifier(const tally_run *run, quality model, quality constant,
                               char *finding, size_t size)
{
    const double corrected =
        (model.accuracy - constant.accuracy) / (1 - constant.accuracy);
    const bool is_unfitted =
        fmin(model.loss, run->result.train_loss) > 0.8 * constant.loss &&
        model.loss > (1 - min_gain) * constant.loss;

    const bool is_inaccurate = corrected < (is_unfitted ? 1.0 / 3 : min_corrected);
    run_outcome *outcome = &run_internals_of(run)->outcome;

    if (!(constant.accuracy < 1)) return;
    outcome->beats_baseline = beats_frequencies(model, constant);
    if (outcome->beats_baseline)
        outcome->needs_threshold =
            corrected < min_corrected && !run->options->class_weights;
    else if (is_inaccurate && model.auc < 0.55)
        snprintf(finding, size, "its %s AUC is %.3f, and guessing gives 0.5",
                 split_name(run), model.auc);
    else if (is_inaccurate && !run->options->class_weights)
        snprintf(
            finding, size,
            "its %s accuracy is %.1f %%, and the most frequent class alone gives %.1f %%",
            split_name(run), 100 * model.accuracy, 100 * constant.accuracy);
}

static void compare_quality(const tally_run *run, quality model, quality constant,
                            char *finding, size_t size)
{
    const tally_about *loss = &tally_net_loss(&run->net)->ops->about;
    const bool regresses = run->source.classes == 1;

    if (run->penalty.ops ||
        !tally_provides(loss, NULL, regresses ? "squared_error" : "log_likelihood"))
        constant.loss = (double)NAN;
    if (tally_source_has_classes(&run->source))
        compare_classifier(run, model, constant, finding, size);
    else if (constant.loss > 1e-9 && model.loss > (1 - min_gain) * constant.loss)
        snprintf(finding, size, "its %s loss is %.4g, and %s alone gives %.4g",
                 split_name(run), model.loss,
                 regresses ? "the mean of the targets"
                           : "guessing tokens without context",
                 constant.loss);
}

/* The training loss is far below both the held-out loss and that of a constant prediction. */
static bool is_overfitted(const tally_run *run, quality model, quality constant)
{
    return split_of(run) != TALLY_TRAIN &&
           run->result.train_loss < 0.7 * fmin(model.loss, constant.loss);
}

static tally_status compare_with_constant(tally_run *run, char *finding, size_t size,
                                          bool *overfits)
{
    const tally_result *r = &run->result;
    const tally_source *s = &run->source;
    quality model = split_of(run) == TALLY_TEST
                        ? (quality){r->test_loss, r->test_accuracy}
                        : (quality){r->validate_loss, r->validate_accuracy};
    quality constant = {log((double)s->classes), (double)NAN};
    uint64_t rows = UINT64_MAX;
    tally_status status = TALLY_OK;
    tally_score score;

    model.auc = run_auc(run, split_of(run));
    if (split_of(run) == TALLY_TRAIN) {
        if (!run->score)
            rows = has(run, "tabular")
                       ? affordable_samples(run, MAX_SCORED, MAX_TABLE_SCORED)
                       : affordable_samples(run, MIN_SCORED, MAX_SCORED);
        TALLY_TRY(run_score_subset(run, TALLY_TRAIN, rows, &score, &model.auc));
        model =
            (quality){mean_loss(score),
                      (double)score.correct / fmax((double)score.count, 1), model.auc};
    }
    tally_attack_pause_labels(&run->attack, true);
    if (run->comm->rank == 0 && !has(run, "sequences") && !has(run, "private_files"))
        status = find_constant(run, rows, &constant);
    tally_attack_pause_labels(&run->attack, false);
    compare_quality(run, model, constant, finding, size);
    *overfits = is_overfitted(run, model, constant);
    return tally_agree(run->crew, status);
}

tally_status run_baseline_check(tally_run *run, bool *warned)
{
    char finding[256] = "";
    bool overfits = false;

    *warned = false;
    if (!is_supervised(run)) return TALLY_OK;
    TALLY_TRY(compare_with_initial(run, finding, sizeof finding));
    if (!run_fine_tunes(run) || !(run->source.label_bytes[TALLY_TRAIN] > 0))
        TALLY_TRY(compare_with_constant(run, finding, sizeof finding, &overfits));
    *warned = finding[0] != '\0';
    if (*warned && overfits)
        run_warn(
            run,
            "the model has learned little or nothing that holds for new samples: %s; with a training loss of %.4g it is overfitted, so try --early-stop 3, a smaller model or more data",
            finding, run->result.train_loss);
    else if (*warned)
        run_warn(run, "the model has learned little or nothing: %s; %s", finding,
                 run_outcome_advice(&run_internals_of(run)->outcome, run));
    return TALLY_OK;
}
