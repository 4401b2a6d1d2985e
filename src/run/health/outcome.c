/* outcome.c — checks that a run trains, and at its end that it has trained.
 *
 *     error      the final test or validation loss is not finite
 *                a network has its initial weights, bit for bit
 *     warning    during the run: the training loss explodes, returns to that of an untrained
 *                model, or has not left it after an epoch
 *                the weights have not changed in a short or a resumed run
 *                the training loss is almost that of an untrained model
 *                the test or validation loss is far above that
 *
 * The checks look at results and not at causes, so they hold for every trainer, compressor
 * and aggregate.  Fine-tuning may gain less than the noise of a few batches, so its training loss
 * need not fall; baseline.c judges the saved model. */

#include "run/health/outcome.h"

#include "base/allocation.h"
#include "base/declaration.h"
#include "base/status.h"
#include "comm/collective/blocking.h"
#include "model/forward_gradient.h"
#include "run/checkpoint/best.h"
#include "run/internals.h"
#include "train/common/learner/byzantine.h"
#include "train/common/observer.h"
#include "train/trainer.h"

#include <inttypes.h>
#include <math.h>
#include <xxhash.h>

enum {
    MIN_STEPS_FOR_ERROR = 20, /* a warm-up or a threshold may delay the first update */
    MIN_STEPS_FOR_LOSSES = 50,
    MIN_ITERATIONS = 10, /* of ADMM, whose losses may rise from then on */
    INITIAL_STEPS = 5,   /* the initial loss covers so many, or this many samples: */
    INITIAL_SAMPLES = 128,
    WINDOW_STEPS =
        50, /* a window has so many, and WINDOW_SAMPLES unless it ends an epoch */
    WINDOW_SAMPLES = 1000
};

static const double recent_decay = 0.95;    /* per step */
static const double min_improvement = 0.03; /* relative to the initial loss */
static const double blowup_factor = 10;

bool run_is_meant_to_learn(const tally_run *run)
{
    return run->options->rate > 1e-9;
}

bool run_fine_tunes(const tally_run *run)
{
    return run->options->start ||
           tally_spec_provides(&tally_model_family, run->options->model,
                               "pretrained_weights");
}

bool run_is_attacked(const tally_run *run)
{
    return byzantine_alters(&run->attack);
}

static uint64_t hash_weights(const tally_run *run)
{
    return XXH3_64bits(run->w, run->f->layout.length * sizeof *run->w);
}

void run_outcome_begin(run_outcome *o, const tally_run *run)
{
    *o = (run_outcome){
        .first_step = run->step,
        .first_hash = hash_weights(run),
        .window_step = run->step,
        .auc = {(double)NAN, (double)NAN, (double)NAN},
        .best_window = (double)INFINITY,
        .lowest = (double)INFINITY
    };
}

/* The first score may come late, after local steps or a resume with another loss; and the first update may diverge. */
static bool is_initial(const run_outcome *o, const tally_run *run,
                       const tally_score *score)
{
    if (!(o->initial.count > 0))
        return run->step <= run->steps / 10 || (o->first_step && isinf(o->lowest));
    return run->step <= INITIAL_STEPS && o->initial.count < INITIAL_SAMPLES &&
           score->loss_sum * o->initial.count <
               blowup_factor * o->initial.sum * (double)score->count;
}

/* Random weights may be worse than giving every class the same probability.  A standardized target
 * has the variance 1, of which the first batches miss most if it is skewed.  NAN: unknown. */
static double untrained_loss(const run_outcome *o, const tally_run *run)
{
    const double initial =
        o->initial.count > 0 ? o->initial.sum / o->initial.count : (double)NAN;

    if (run->source.schema && run_internals_of(run)->target_unit > 0 && initial < 1)
        return 1;
    if (run->source.classes < 2 || run->penalty.ops) return initial;
    return fmin(initial, log((double)run->source.classes));
}

const char *run_outcome_advice(const run_outcome *o, const tally_run *run)
{
    if (run_is_attacked(run)) return byzantine_divergence_advice(&run->attack);
    if (!tally_trainer_has(run->trainer, TALLY_STEPS_BY_RULE))
        return run->step < MIN_ITERATIONS
                   ? "try more iterations, or --strategy allreduce"
                   : "try --early-stop 3, or --strategy allreduce";
    if (o->has_collapsed)
        return "try a tenth of the learning rate, --warmup or --clip 1";
    if (run->step < (uint64_t)2 * MIN_STEPS_FOR_LOSSES)
        return "the run had few steps, so try more epochs or a smaller global batch size";
    return "check the labels, and try another learning rate or number of epochs";
}

/* A collapse gives up two thirds of a clear gain, or ends far above the start. */
static bool is_collapse(const run_outcome *o, const tally_run *run, double loss)
{
    const double start = untrained_loss(o, run), best = o->best_window;

    if (best < 0.7 * start && loss > start - (start - best) / 3 && loss > best + 0.2)
        return true;
    return loss > 2 * fmax(start, o->initial.sum / fmax(o->initial.count, 1)) + 0.5 &&
           start > 0;
}

/* With two noisy classes, a useful AUC of 0.6 lowers the loss by only 2 %. */
static bool has_improved(const tally_run *run, double loss, double start)
{
    return !(loss > (1 - min_improvement / (run->source.classes == 2 ? 6 : 1)) * start);
}

/* A spike or an outlier raises the mean of a window, but not most of its steps. */
static void close_window(run_outcome *o, const tally_run *run, bool ends_epoch)
{
    const double loss = o->window.sum / o->window.count, start = untrained_loss(o, run);
    const bool is_stuck =
        ends_epoch && run->step >= run->options->warmup + (uint64_t)4 * WINDOW_STEPS &&
        o->first_step == 0 && !has_improved(run, loss, start) && !run_fine_tunes(run);

    o->has_collapsed = o->bad_lead > 0 && is_collapse(o, run, loss);
    o->has_warned = o->has_collapsed || is_stuck;
    if (o->has_warned)
        run_warn(run,
                 "training %s: at step %" PRIu64
                 " the loss is %.4g, and it started at %.4g; %s",
                 o->has_collapsed ? "has collapsed" : "makes no progress", run->step,
                 loss, start, run_outcome_advice(o, run));
    o->best_window = fmin(o->best_window, loss);
    o->window = (loss_mean){0};
    o->bad_lead = 0;
    o->window_step = run->step;
}

/* The losses of games, of reinforcement learning and of a program's objective need not fall. */
static bool minimizes_loss(const tally_run *run)
{
    return !run->objective && !run->trainer->objective && run_is_meant_to_learn(run);
}

static void watch_loss(run_outcome *o, const tally_run *run, const tally_score *score)
{
    const bool ends_epoch = run->step % run->steps_per_epoch == 0;

    if (o->has_warned || !minimizes_loss(run) ||
        !tally_trainer_has(run->trainer, TALLY_STEPS_BY_RULE))
        return;
    o->window.sum += score->loss_sum;
    o->window.count += (double)score->count;
    o->bad_lead += is_collapse(o, run, score->loss_sum / (double)score->count) ? 1 : -1;
    if (run->step - o->window_step < WINDOW_STEPS) return;
    if (ends_epoch ? o->window.count >= INITIAL_SAMPLES
                   : o->window.count >= WINDOW_SAMPLES &&
                         run->steps_per_epoch - run->step % run->steps_per_epoch >=
                             WINDOW_STEPS)
        close_window(o, run, ends_epoch);
}

void run_outcome_step(run_outcome *o, const tally_run *run, const tally_score *score)
{
    if (is_initial(o, run, score)) {
        o->initial.sum += score->loss_sum;
        o->initial.count += (double)score->count;
    }
    if (score->count == 0) return;
    watch_loss(o, run, score);
    o->recent.sum = recent_decay * o->recent.sum + score->loss_sum;
    o->recent.count = recent_decay * o->recent.count + (double)score->count;
    if (run->step >= MIN_ITERATIONS)
        o->lowest = fmin(o->lowest, o->recent.sum / o->recent.count);
}

/* The limit is lower than that of a collapse, because a false alarm only keeps one more checkpoint
 * for a while.  The loss of a single step is noisier, and gets three times the margin. */
bool run_outcome_is_degraded(const run_outcome *o, const tally_run *run,
                             const tally_score *score)
{
    if (!(o->recent.count > 0)) return false;
    const double recent = o->recent.sum / o->recent.count;
    const double last = score ? score->loss_sum / (double)score->count : recent;
    const double margin = fmax(0.2, fabs(o->lowest) / 2);

    if (!isfinite(last)) return true;
    return minimizes_loss(run) &&
           (recent > o->lowest + margin || last > o->lowest + 3 * margin ||
            is_collapse(o, run, recent) || is_collapse(o, run, last));
}

bool run_outcome_ends_collapsed(const run_outcome *o, const tally_run *run)
{
    return run_outcome_is_degraded(o, run, NULL) &&
           (o->has_collapsed || o->advised_step ||
            is_collapse(o, run, o->recent.sum / o->recent.count));
}

/* A pipeline stage may be frozen, so one rank with new weights is enough. */
static tally_status find_change(const run_outcome *o, const tally_run *run,
                                bool *changed)
{
    /* Validation may have chosen the very model with which a resume began. */
    const uint64_t mine = hash_weights(run) != o->first_hash ||
                          (o->first_step && o->first_step < run->step &&
                           tally_best_chosen_step(run) == o->first_step);
    TALLY_SCOPED uint64_t *all = NULL;

    *changed = false;
    TALLY_TRY(tally_gather_new(run->crew, &mine, sizeof mine, &all));
    for (int r = 0; r < run->crew->size; r++)
        *changed |= all[r] != 0;
    return TALLY_OK;
}

static tally_status report_no_change(const run_outcome *o, const tally_run *run)
{
    static const char causes[] =
        "the learning rate is too small, or every gradient is 0 after clipping, "
        "compression and aggregation";
    const uint64_t steps = run->step - o->first_step;

    if (o->first_step == 0 && steps >= MIN_STEPS_FOR_ERROR && tally_is_net(&run->net) &&
        run_is_meant_to_learn(run))
        return TALLY_FAIL(DIVERGED, "no weight has changed in %" PRIu64 " steps: %s",
                          steps, causes);
    if (steps > 1)
        run_warn(run, "no weight has changed in %" PRIu64 " steps: %s", steps, causes);
    return TALLY_OK;
}

/* The losses of games and of reinforcement learning need not fall, and ADMM's first loss is
 * already that of a fitted network. */
static bool expects_lower_loss(const run_outcome *o, const tally_run *run)
{
    return o->first_step == 0 && run->step >= MIN_STEPS_FOR_LOSSES &&
           tally_trainer_has(run->trainer, TALLY_STEPS_BY_RULE) && o->initial.sum > 0 &&
           !run->trainer->objective && !run->options->start &&
           !tally_spec_provides(&tally_model_family, run->options->model, "pretrained");
}

void run_outcome_compare_losses(const run_outcome *o, const tally_run *run)
{
    if (!expects_lower_loss(o, run)) return;
    const double initial = untrained_loss(o, run);
    const double recent = o->recent.sum / o->recent.count;
    const bool has_test = run->sampler.test_count > 0;
    const double held_out =
        has_test ? run->result.test_loss : run->result.validate_loss;

    if (!o->beats_baseline && !has_improved(run, recent, initial))
        run_warn(run,
                 "the model has learned little or nothing: after %" PRIu64 " steps the "
                 "training loss is %.4g, and that of an untrained model is %.4g",
                 run->step, recent, initial);
    else if (held_out > blowup_factor * initial)
        run_warn(run,
                 "the %s loss is %.4g, although the training loss fell from %.4g to "
                 "%.4g: on these samples the model is worse than an untrained one",
                 has_test ? "test" : "validation", held_out, initial, recent);
}

static tally_status judge(const run_outcome *o, const tally_run *run, bool changed)
{
    if (o->has_bad_loss[TALLY_TEST] || o->has_bad_loss[TALLY_VALIDATE])
        return TALLY_FAIL(DIVERGED,
                          "after step %" PRIu64 " the %s loss is not finite: the last "
                          "steps diverged, or a sample has an extreme value",
                          run->step,
                          o->has_bad_loss[TALLY_TEST] ? "test" : "validation");
    return changed ? TALLY_OK : report_no_change(o, run);
}

tally_status run_outcome_check(const run_outcome *o, const tally_run *run,
                               bool *changed)
{
    *changed = false;
    if (run->objective)
        return TALLY_OK; /* the program knows what to expect of its own */
    TALLY_TRY(find_change(o, run, changed));
    const tally_status status = judge(o, run, *changed);

    return status ? tally_error_adopt(status, tally_error_sentence()) : TALLY_OK;
}
