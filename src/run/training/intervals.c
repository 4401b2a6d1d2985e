/* intervals.c — after which steps a run logs, saves and validates.
 *
 *     log                every minute
 *     save               every 10 minutes and after an epoch
 *     validate a subset  every 5 minutes
 *
 * Slow saves and validations are rarer (pacing.c).  An option that gives an interval in steps
 * replaces its line.  The last --keep epochs are always saved.
 *
 * The ranks' clocks differ, so the ranks decide only at a *check*: an all-reduce of their timings,
 * about every 15 seconds.  A check converts the intervals to steps, so other steps need no message,
 * and a trainer knows in advance which step it must complete on all ranks. */

#include "run/training/intervals.h"

#include "base/scalar.h"
#include "base/stop.h"
#include "base/system/clock.h"
#include "comm/collective/butterfly/merge.h"
#include "comm/network.h"
#include "comm/transport/sim/sim.h"
#include "run/balance/balance.h"
#include "run/checkpoint/checkpoint.h"
#include "run/checkpoint/policy.h"
#include "run/checkpoint/retention/retention.h"
#include "run/checkpoint/schedule/automatic_folder.h"
#include "run/internals.h"
#include "run/metrics/quantization.h"
#include "run/rows/sharded_table.h"
#include "run/training/interrupt.h"
#include "run/training/observe.h"
#include "train/common/observer.h"
#include "train/other/local/mix.h"
#include "train/trainer.h"

#include <math.h>
#include <string.h>

enum {
    MAX_GROWTH = 64, /* steps until the next check, for each step so far */
    MIN_EVALUATIONS = 5,
    FORWARD_PASSES_PER_GRADIENT = 3
};

static const double check_seconds = 15, log_seconds = 60, async_check_seconds = 300;

/* A run is long from here on: 15 minutes at 100 GFLOP/s. */
static const double long_flops = 9e13;

static const double max_evaluation_share = 0.04, estimate_seconds = 2;

/* The ranks take the maximum of each field. */
typedef struct timings {
    double step, since_save, since_validation, save_spacing, subset_spacing;
    double stop;    /* 1: a signal has arrived */
    double overdue; /* the seconds since the run has become long; negative before */
} timings;

static run_intervals *intervals_of(const tally_run *run)
{
    return &run_internals_of(run)->intervals;
}

static bool is_asynchronous(const tally_run *run)
{
    return tally_trainer_has(run->trainer, TALLY_LOSES_RANKS);
}

/* Workers that compress send their error feedback to the server ahead of a checkpoint. */
static bool sends_state_ahead(const tally_run *run)
{
    return run->snapshot && !run_has_sharded_table(run) &&
           !tally_config_is_default("codec", run->options->codec);
}

/* ---- epochs ---- */

/* The best checkpoint must not depend on time, so the evaluations are spaced by their FLOPs. */
static tally_status space_evaluations(run_intervals *s, const tally_run *run)
{
    const tally_sampler *p = &run->sampler;

    s->epochs_per_evaluation = 1;
    if (s->evaluates_each_epoch || run->options->early_stop || !run->f->source ||

        !tally_trainer_has(run->trainer, TALLY_STEPS_BY_RULE))
        return TALLY_OK;
    const uint64_t epochs = run->steps / run->steps_per_epoch;
    const uint64_t samples = p->validate_count
                                 ? p->validate_count
                                 : tally_min(p->test_count, p->train_count / 3);
    const double share =
        (double)samples / FORWARD_PASSES_PER_GRADIENT / (double)p->train_count;
    const uint64_t spacing = tally_min((uint64_t)ceil(share / max_evaluation_share),
                                       epochs / MIN_EVALUATIONS);

    if (spacing < 2) return TALLY_OK;
    uint64_t is_large = run_sample_flops(run) * (double)(p->train_count * epochs *
                                                         run->options->pipeline) >=
                        long_flops * sim_speed_of(run->comm);

    TALLY_TRY(tally_merge_max(run->crew, &is_large));
    if (!is_large) return TALLY_OK;
    s->epochs_per_evaluation = spacing;
    if (p->validate_count)
        run_say(
            run,
            "the validation set is large, so all of it is evaluated only every %llu "
            "epochs and at the end",
            (unsigned long long)spacing);
    return TALLY_OK;
}

bool run_intervals_evaluates_epoch(const tally_run *run)
{
    const uint64_t epoch = run->step / run->steps_per_epoch;

    return run->step == run->steps ||
           epoch % intervals_of(run)->epochs_per_evaluation == 0;
}

/* An asynchronous trainer has moved on when a validation stops it early, so it saves before each. */
static bool may_skip_epochs(const tally_run *run)
{
    return !run->options->checkpoint_every && !intervals_of(run)->is_requested &&
           !(run->folder && (sends_state_ahead(run) ||
                             (is_asynchronous(run) && run->options->early_stop)));
}

static bool skips_epoch(const run_intervals *s, const tally_run *run)
{
    const uint64_t epochs_left =
        tally_divide_up(run->steps - run->step, run->steps_per_epoch);

    /* Without a folder, a checkpoint would send all layers to all ranks only to check them. */
    const bool is_needless =
        !run->folder && run_trainer_cuts_layers(run) && may_skip_epochs(run);

    return (is_needless || run->step < s->skips_until) &&
           epochs_left >= (run->folder ? run->options->keep : 1);
}

/* ---- seconds ---- */

static void keep_maxima(void *left, const void *right)
{
    double a[sizeof(timings) / sizeof(double)], b[sizeof a / sizeof *a];

    memcpy(a, left, sizeof a);
    memcpy(b, right, sizeof b);
    for (size_t i = 0; i < sizeof a / sizeof *a; i++)
        a[i] = fmax(a[i], b[i]);
    memcpy(left, a, sizeof a);
}

/* A server reports the steps that it has served during a validation all at once, but run->spent
 * divides the time among them. */
static tally_status measure(run_intervals *s, const tally_run *run, timings *t)
{
    const double now = tally_now(run->comm),
                 steps = (double)(run->step - s->checked_step);
    const double seconds =
        fmax(now - s->checked_at, run->spent.steps - s->checked_spent);
    const comm_purpose before = comm_usage_switch(run->comm, COMM_CONTROL);

    *t = (timings){steps > 0 ? fmax(seconds / steps, 1e-9) : s->step_seconds,
                   now - s->saved_at,
                   now - s->validated_at,
                   s->saves.spacing,
                   s->subsets.spacing,
                   tally_stop_requested() && !is_asynchronous(run),
                   fmax(now - s->began_at, tally_process_seconds()) -
                       automatic_folder_seconds()};
    const tally_status status =
        tally_merge_record(run->crew, t, sizeof *t, keep_maxima);

    comm_usage_switch(run->comm, before);
    return status;
}

static uint64_t steps_in(double seconds, const timings *t)
{
    return (uint64_t)fmin(fmax(seconds / t->step, 1), (double)UINT32_MAX);
}

/* The result is not positive if a checkpoint is due, and infinite if none is saved by time. */
static double seconds_to_save(const run_intervals *s, const tally_run *run,
                              const timings *t)
{
    if (!run->folder || run->options->checkpoint_every) return (double)INFINITY;
    const double requested = s->is_requested ? s->requested_seconds : (double)INFINITY;

    return pacing_save_interval(t->save_spacing, t->step, requested) - t->since_save;
}

static double seconds_to_subset(const tally_run *run, const timings *t)
{
    if (!run->sampler.validate_count || run->options->validate_every)
        return (double)INFINITY;
    return pacing_subset_interval(t->subset_spacing, t->step) - t->since_validation;
}

/* A check makes ranks wait that otherwise seldom wait for each other, or hide a link's latency. */
static double seconds_to_check(const tally_run *run)
{
    if (is_asynchronous(run) && run->crew->size > 1) return async_check_seconds;
    return tally_mix_apart(&run->mix) || tally_network_has_latency(run->crew)
               ? log_seconds
               : check_seconds;
}

/* ---- a run without --output ---- */

/* A short measurement may be an outlier, such as the first step, which prepares kernels and connections.
 * *is_unsure: the run seems long, but must be measured again soon. */
static bool needs_folder(const run_intervals *s, const tally_run *run, const timings *t,
                         bool *is_unsure)
{
    const bool is_first = s->checked_step == s->first_step;
    const double measured = t->step * (double)(run->step - s->checked_step),
                 step = is_first || measured >= log_seconds
                            ? t->step
                            : fmin(t->step, s->step_seconds);

    if (!s->opens_folder || run->folder) return false;
    if (t->overdue >= 0) return true;
    if (t->overdue + step * (double)(run->steps - run->step) < 0) return false;
    *is_unsure = measured < (is_first ? log_seconds : estimate_seconds / 2);
    return !*is_unsure;
}

/* The run continues without a folder if none can be written. */
static tally_status open_folder(run_intervals *s, tally_run *run)
{
    const tally_status status =
        run_usage_interrupt(run, COMM_CHECKPOINTS, automatic_folder_open);

    s->opens_folder = false;
    if (!status || !tally_error_agreed()) return status;
    run_warn(run, "this long run has no --output, and cannot be saved: %s",
             tally_error_sentence());
    tally_error_clear();
    return TALLY_OK;
}

/* ---- deciding ---- */

static void plan_check(run_intervals *s, tally_run *run, const timings *t, bool is_soon)
{
    const uint64_t every = run->options->validate_every;
    const uint64_t regular =
                       steps_in(is_soon ? estimate_seconds : seconds_to_check(run), t),
                   to_save = steps_in(seconds_to_save(s, run, t) + t->step, t);
    uint64_t steps = tally_min(regular, MAX_GROWTH * (run->step - s->first_step));

    /* Ranks with local steps know their loss, and count their wait, only at a logged step. */
    s->logs_at_check = tally_mix_apart(&run->mix) && steps == regular && !is_soon;
    steps = tally_min(steps, steps_in(seconds_to_subset(run, t) + t->step, t));
    steps = tally_min(steps,
                      every ? tally_min(to_save, every - run->step % every) : to_save);
    run->learner->control.check_step = run->step + steps;
    run->learner->control.checkpoint_step = steps == to_save ? run->step + steps : 0;
    s->checked_step = run->step;
    s->checked_at = tally_now(run->comm);
    s->checked_spent = run->spent.steps;
}

/* With local steps, a step that was not planned has no score, and cannot end or be saved. */
static tally_status check(run_intervals *s, const step_event *event, step_actions *due)
{
    tally_run *run = event->run;
    const uint64_t planned = run->learner->control.checkpoint_step;
    const bool has_score = event->score->count > 0;
    bool is_soon = false;
    timings t;

    TALLY_TRY(measure(s, run, &t));
    s->log_steps = steps_in(log_seconds, &t);
    due->stops = t.stop > 0 && has_score;
    due->is_timed = !due->saves && !due->stops && seconds_to_save(s, run, &t) <= 0 &&
                    (planned || (has_score && !sends_state_ahead(run)));
    due->saves |= due->is_timed || due->stops;
    due->validates_subset |= seconds_to_subset(run, &t) <= 0 && !due->ends_epoch;
    if (due->saves) t.since_save = 0;
    if (due->validates_subset) t.since_validation = 0;
    if (needs_folder(s, run, &t, &is_soon)) {
        TALLY_TRY(open_folder(s, run));
        /* This plans a checkpoint for the next step. */
        t.since_save = (double)INFINITY;
        s->saved_at = -(double)INFINITY;
    }
    plan_check(s, run, &t, is_soon);
    s->step_seconds = t.step;
    return TALLY_OK;
}

static uint64_t next_timed_log(const run_intervals *s, const tally_run *run)
{
    return s->log_steps && !run->options->log_every ? s->logged_step + s->log_steps
                                                    : UINT64_MAX;
}

tally_status run_intervals_decide(const step_event *event, step_actions *due)
{
    tally_run *run = event->run;
    run_intervals *s = intervals_of(run);
    const tally_config *o = run->options;
    const bool is_last = run->step == run->steps,
               was_planned =
                   !o->log_every && run->step >= run->learner->control.log_step;
    /* OUT/best is one of the checkpoints that are validated. */
    const bool counts_steps = !s->is_requested || run->sampler.validate_count;

    *due = (step_actions){
        .ends_epoch = is_last || run->step % run->steps_per_epoch == 0,
        .validates_subset = o->validate_every && run->sampler.validate_count &&
                            tally_observe_due(run, o->validate_every),
        .stops = event->stop};
    due->skips = due->ends_epoch && !event->stop && skips_epoch(s, run);
    due->saves =
        is_last || event->stop ||
        (counts_steps && !due->skips && tally_observe_due(run, o->checkpoint_every));
    if (run->step >= run->learner->control.check_step && !is_last && !event->stop)
        TALLY_TRY(check(s, event, due));
    due->skips &= !due->saves;
    /* The counters of a resumed run restart at 0, so every checkpoint logs them. */
    due->logs =
        due->saves || due->ends_epoch || tally_observe_due(run, o->log_every) ||
        (event->score->count && (was_planned || run->step >= next_timed_log(s, run)));
    if (due->logs) s->logged_step = run->step;
    run->learner->control.log_step =
        tally_min(next_timed_log(s, run),
                  s->logs_at_check ? run->learner->control.check_step : UINT64_MAX);
    return TALLY_OK;
}

tally_status run_intervals_begin(tally_run *run)
{
    run_intervals *s = intervals_of(run);
    const uint64_t every = run->folder ? 0 : run->options->checkpoint_every;

    if (every && !s->opens_folder)
        run_warn(run, "checkpoint_every has no effect without the option output");
    else if (every && every <= run->steps)
        TALLY_TRY(run_usage_interrupt(run, COMM_CHECKPOINTS, automatic_folder_open));
    s->first_step = s->checked_step = s->logged_step = run->step;
    s->began_at = s->checked_at = s->saved_at = s->validated_at = tally_now(run->comm);
    s->checked_spent = run->spent.steps;
    s->step_seconds = 1;
    run->learner->control.check_step = run->step + 1;
    run->learner->control.log_step = UINT64_MAX;
    if (s->is_requested && s->requested_seconds <= 0)
        run->learner->control.checkpoint_step = run->step + 1;
    return space_evaluations(s, run);
}

/* ---- recording ---- */

/* With a large --keep, checkpoints by time would fill the disk, and displace those of epochs. */
static void replace_timed(run_intervals *s, const tally_run *run, bool is_timed)
{
    if (s->timed_steps[0] && run->options->keep > 2)
        tally_folder_remove(run->folder, s->timed_steps[0]);
    s->timed_steps[0] = s->timed_steps[1];
    s->timed_steps[1] = is_timed && !s->is_requested ? run->step : 0;
}

static void warn_of_slow_saves(run_intervals *s, const tally_run *run, const timings *t)
{
    if (s->has_warned_of_saves || !run->folder || run->options->checkpoint_every ||
        s->is_requested || t->save_spacing <= PACING_SAVE_SECONDS)
        return;
    s->has_warned_of_saves = true;
    run_warn(run,
             "saving is slow, so checkpoints are now at least %.0f min apart; "
             "--checkpoint-every sets the interval",
             t->save_spacing / 60);
}

tally_status run_intervals_save(tally_run *run, step_actions *due)
{
    run_intervals *s = intervals_of(run);
    const double start = tally_now(run->comm);
    timings t;

    replace_timed(s, run, due->is_timed);
    TALLY_TRY(tally_policy_save(run));
    TALLY_TRY(run_log_quantization(run));
    s->saved_at = tally_now(run->comm);
    s->saves = pacing_record(s->saves, PACED_SAVE, s->saved_at - start);
    s->checked_at += s->saved_at - start;
    if (run->step >= run->steps || due->stops) return TALLY_OK;
    TALLY_TRY(measure(s, run, &t));
    if (needs_folder(s, run, &t,
                     &(bool){false})) { /* slow validations delay the checks */
        TALLY_TRY(open_folder(s, run));
        TALLY_TRY(tally_policy_save(run));
    }
    if (may_skip_epochs(run)) s->skips_until = run->step + steps_in(t.save_spacing, &t);
    warn_of_slow_saves(s, run, &t);
    due->stops = t.stop > 0;
    return TALLY_OK;
}

void run_intervals_validated(tally_run *run, double start, bool is_subset)
{
    run_intervals *s = intervals_of(run);

    s->validated_at = tally_now(run->comm);
    if (is_subset)
        s->subsets = pacing_record(s->subsets, PACED_SUBSET, s->validated_at - start);
}

void run_intervals_request(tally_run *run, double seconds)
{
    run_intervals *s = intervals_of(run);

    s->is_requested = !run->options->checkpoint_every;
    s->requested_seconds = seconds;
}
