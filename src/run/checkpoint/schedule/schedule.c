/* schedule.c — which epochs end with a checkpoint, or without a run folder with its checks.
 *
 *     after one that took C seconds, skip the epochs of the next min(30 C, 300) seconds
 *
 * The interval is converted to steps, so that a skipped epoch needs no message.  The last --keep
 * epochs are never skipped, and so the checkpoints of a complete run do not depend on timings. */

#include "run/checkpoint/schedule/schedule.h"

#include "base/scalar.h"
#include "comm/collective/butterfly/merge.h"
#include "run/config/config.h"
#include "run/plan/mode.h"
#include "train/learner/learner.h"

#include <math.h>

static const double interval_per_cost = 30, max_interval_seconds = 300;

/* Weights that change during validation must be saved before it.  Workers that compress send
 * their state ahead of each epoch's checkpoint. */
static bool needs_each_epoch(const tally_run *run)
{
    return run->folder && run->snapshot &&
           (run->sampler.validate_count ||
            !tally_config_is_default("codec", run->options->codec));
}

static bool adapts(const tally_run *run)
{
    return run->options->recipe != RECIPE_FIXED && !run->options->checkpoint_every &&
           !run->learner->checkpoint_step && !needs_each_epoch(run);
}

void checkpoint_schedule_begin(checkpoint_schedule *s, const tally_run *run)
{
    *s = (checkpoint_schedule){run->step, tally_now(run->comm)};
}

bool checkpoint_schedule_skips(const checkpoint_schedule *s, const tally_run *run)
{
    const uint64_t epochs_left =
        tally_divide_up(run->steps - run->step, run->steps_per_epoch);

    return run->step < s->next_step &&
           epochs_left >= (run->folder ? run->options->keep : 1);
}

tally_status checkpoint_schedule_plan(checkpoint_schedule *s, const tally_run *run,
                                      double cost)
{
    if (!adapts(run) || run->step >= run->steps) return TALLY_OK;
    const double trained = fmax(tally_now(run->comm) - s->last_time - cost, 1e-9);
    const double interval = fmin(interval_per_cost * cost, max_interval_seconds);
    const double steps = interval / trained * (double)(run->step - s->last_step);
    uint64_t next = run->step + (uint64_t)fmin(fmax(steps, 0), (double)UINT32_MAX);

    TALLY_TRY(tally_merge_max(run->crew, &next));
    *s = (checkpoint_schedule){run->step, tally_now(run->comm), next};
    return TALLY_OK;
}
