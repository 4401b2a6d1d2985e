/* step_reporter.c — how an asynchronous trainer reports completed steps to its run. */

#include "train/common/step_reporter.h"

#include "tally/collective.h"

#include "base/scalar.h"
#include "base/stop.h"
#include "train/common/learner/learner.h"

#include <math.h>

end_reason end_reason_of(tally_status status, const tally_comm *ranks)
{
    if (!status) return END_FINISHED;
    if ((ranks->size > 1 && !tally_error_agreed()) || status == TALLY_NETWORK ||
        status == TALLY_ABORTED || status == TALLY_DEADLOCK)
        return END_NONE;
    return status == TALLY_STOPPED    ? END_STOPPED
           : status == TALLY_DIVERGED ? END_DIVERGED
                                      : END_FAILED;
}

step_reporter step_reporter_open(tally_run *run)
{
    return (step_reporter){run, run->step, tally_now(run->comm), run->step};
}

uint64_t step_reporter_done(const step_reporter *r)
{
    return r->run->step;
}

uint64_t step_reporter_total(const step_reporter *r)
{
    return tally_max(r->run->step, r->run->steps); /* a resume may ask for fewer */
}

bool step_reporter_has_steps_left(const step_reporter *r)
{
    return !r->reason && r->run->step < r->run->steps;
}

uint64_t step_reporter_next_snapshot(const step_reporter *r, uint64_t step)
{
    const uint64_t check = r->run->learner->control.check_step,
                   intervals[] = {r->run->options->checkpoint_every,
                                  r->run->steps_per_epoch};
    uint64_t next = check > step ? check : UINT64_MAX;

    for (size_t i = 0; i < sizeof intervals / sizeof *intervals; i++)
        if (intervals[i])
            next = tally_min(next, step - step % intervals[i] + intervals[i]);
    return next;
}

bool step_reporter_wants_stop(const step_reporter *r)
{
    return tally_stop_requested() || r->run->enough;
}

void step_reporter_announce(step_reporter *r, uint64_t completed)
{
    r->completed = tally_min(completed, step_reporter_total(r));
}

/* Any other failure is returned, and must not be marked as agreed: the workers do not know it. */
static tally_status keep_reason(step_reporter *r, tally_status status)
{
    if (!status) return TALLY_OK;
    if (!r->is_broken)
        r->reason =
            status == TALLY_STOPPED ? END_STOPPED : end_reason_of(status, r->run->crew);
    if (!r->reason)
        return tally_fail(status, __FILE__, __LINE__, __func__, "%s",
                          tally_error_sentence());
    r->status = status;
    tally_error_save(&r->error);
    tally_error_clear();
    return TALLY_OK;
}

tally_status step_reporter_report(step_reporter *r, uint64_t done,
                                  const tally_score *score, double rate, bool stop)
{
    tally_run *run = r->run;
    const double elapsed = tally_now(run->comm) - r->begun;
    const double later = r->completed > done ? (double)(r->completed - done) : 0;

    run->step = done;
    run->spent.steps = elapsed - (elapsed - run->spent.steps) * later / (later + 1);
    return keep_reason(r, run->after_step(run, score, rate, stop));
}

/* The metrics end with the loss of the failed step, like those of a synchronous run. */
tally_status step_reporter_agree(step_reporter *r, tally_status check)
{
    tally_run *run = r->run;

    TALLY_TRY(keep_reason(r, tally_agree(run->crew, check)));
    if (r->reason != END_DIVERGED) return TALLY_OK;
    run->step++;
    run->metric(run, "train/loss", (double)NAN);
    run->step--;
    return TALLY_OK;
}

tally_status step_reporter_close(step_reporter *r)
{
    r->run->learner->control.reason = r->reason ? r->reason : END_FINISHED;
    if (!r->reason) return TALLY_OK;
    tally_error_restore(&r->error);
    return tally_error_adopt(r->status, r->error.sentence);
}

uint64_t step_reporter_finish(step_reporter *r, double seconds)
{
    const uint64_t taken = r->run->step - r->first;

    r->run->result.seconds = seconds;
    if (taken) r->run->result.step_median_seconds = seconds / (double)taken;
    return taken;
}
