/* cycles.c — the validation set chooses among the cycles of a schedule with restarts.
 *
 * Each cycle anneals the learning rate, so it ends with a finished model, which is scored:
 *
 *     regression    error = loss
 *     classes       error = sqrt(loss) (1 - AUC); with more than two, the accuracy for the AUC
 *
 * The loss alone rises with overconfidence, long before the ranking of the classes gets worse.
 * Cycles without a clear gain end the run, with the weights of the lowest error. */

#include "run/training/cycles.h"

#include "base/scalar.h"
#include "optim/schedule/schedule.h"
#include "run/setup/stages.h"
#include "run/training/cycles_state.h"
#include "run/training/score.h"
#include "train/common/observer.h"
#include "train/trainer.h"

#include <inttypes.h>
#include <math.h>

static const tally_slot slots[] = {
    {"weights",    TALLY_SHARED, TALLY_EACH_WEIGHT}, /* of the best cycle */
    {"limit",      TALLY_SHARED, TALLY_ONCE       }, /* --epochs or --steps; 0: overridden */
    {"best_error", TALLY_SHARED, TALLY_ONCE       },
    {"best_step",  TALLY_SHARED, TALLY_ONCE       },
    {"failures",   TALLY_SHARED, TALLY_ONCE       }, /* consecutive cycles without a gain */
    {"last_step",  TALLY_SHARED, TALLY_ONCE       }, /* 0: the run has not ended */
    TALLY_END
};

/* A server does nothing else meanwhile, so that the weights that are kept are those that were scored. */
static tally_status validate(tally_run *run, double *error)
{
    enum { MAX_SAMPLES = 1 << 18 };

    static const double min_error_rate = 0.01;
    tally_status (*const breathe)(tally_run *) = run->breathe;
    struct evaluation_team *const team = run->learner->control.evaluation_team;
    tally_score score;
    double auc;

    run->breathe = NULL;
    run->learner->control.evaluation_team = NULL;
    const tally_status status =
        run_score_subset(run, TALLY_VALIDATE, MAX_SAMPLES, &score, &auc);

    run->breathe = breathe;
    run->learner->control.evaluation_team = team;
    if (status) return status;
    const double loss = score.loss_sum / (double)score.count;
    const double quality =
        isnan(auc) ? (double)score.correct / (double)score.count : auc;

    *error = run->f->classifies ? sqrt(loss) * (1 - quality + min_error_rate) : loss;
    return TALLY_OK;
}

static tally_status end_run(tally_run *run)
{
    const uint64_t best = get(run, BEST_STEP);

    set(run, LAST_STEP, run->steps = run->step);
    run_say(run, "validation chose the model of epoch %.4g (step %" PRIu64 ")",
            (double)best / (double)run->steps_per_epoch, best);
    return best < run->step ? chosen_adopt(run) : TALLY_OK;
}

/* A cycle on a large table costs more, so it must gain more, and gets no second attempt. */
static double relative_size(const tally_run *run)
{
    enum { LARGE_ROWS = 200000 };

    return fmin((double)run->sampler.train_count / LARGE_ROWS, 1);
}

static uint64_t max_failures(const tally_run *run)
{
    return relative_size(run) < 1 ? 2 : 1;
}

static bool goes_on(const tally_run *run, double gain)
{
    const double min_gain = fmax(0.02 * relative_size(run), 0.002);

    set(run, FAILURES, gain > min_gain ? 0 : get(run, FAILURES) + 1);
    return run->step < run->steps && get(run, FAILURES) < max_failures(run);
}

static tally_status after_step(void *context, const step_event *event)
{
    tally_run *run = event->run;
    double *best = state_of(run)->at[BEST_ERROR], error;

    (void)context;
    if (!get(run, LIMIT) || !schedule_ends_cycle(&run->schedule, run->step))
        return TALLY_OK;
    TALLY_TRY(validate(run, &error));
    const double gain = get(run, BEST_STEP) ? 1 - error / *best : 1;

    if (gain > 0) {
        *best = error;
        set(run, BEST_STEP, run->step);
        TALLY_TRY(chosen_keep(run));
    }
    return goes_on(run, gain) ? TALLY_OK : end_run(run);
}

/* The running statistics of batch normalization would belong to other weights. */
static bool chooses(const tally_run *run)
{
    return schedule_has_cycles(run->options->schedule) && run->sampler.validate_count &&
           !run->like && !run->options->early_stop && !run_has_buffers(run) &&
           tally_trainer_has(run->trainer, TALLY_STEPS_BY_RULE);
}

uint64_t cycles_earliest_end(const tally_run *run)
{
    if (!run->internals || !chooses(run)) return run->steps;
    const bool is_open = state_of(run)->count > 0; /* a dry run may only describe it */
    uint64_t end = run->step, cycles = 1 + max_failures(run);

    if (is_open && !get(run, LIMIT)) return run->steps;
    if (is_open && get(run, BEST_STEP)) cycles -= 1 + get(run, FAILURES);
    for (; cycles > 0 && end < run->steps; cycles--)
        end = schedule_cycle_end(&run->schedule, end);
    return tally_min(end, run->steps);
}

tally_status cycles_open(tally_run *run)
{
    run_cycles *c = &run_internals_of(run)->cycles;

    if (!chooses(run)) return TALLY_OK;
    TALLY_TRY(tally_state_open(&c->state, slots, &run->f->layout));
    TALLY_TRY(chosen_open(run, &c->state));
    set(run, LIMIT, limit_of(run));
    c->hook.call = after_step;
    run_hooks_add(run, &c->hook);
    return TALLY_OK;
}
