/* step_reporter.c — how an asynchronous trainer reports completed steps to its run. */

#include "train/step_reporter.h"

#include "base/status.h"
#include "base/stop.h"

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
    return r->run->steps;
}

bool step_reporter_wants_stop(const step_reporter *r)
{
    return tally_stop_requested() || r->run->enough;
}

void step_reporter_announce(step_reporter *r, uint64_t completed)
{
    r->completed = completed < r->run->steps ? completed : r->run->steps;
}

/* A failure that only some ranks know of must not be marked as agreed by all. */
tally_status step_reporter_report(step_reporter *r, uint64_t done,
                                  const tally_score *score, double rate, bool stop)
{
    tally_run *run = r->run;
    const double elapsed = tally_now(run->comm) - r->begun;
    const double later = r->completed > done ? (double)(r->completed - done) : 0;
    tally_error error;

    run->step = done;
    run->spent.steps = elapsed - (elapsed - run->spent.steps) * later / (later + 1);
    tally_status status = run->after_step(run, score, rate, stop);

    if (!status || status == TALLY_STOPPED || run->crew == run->comm) return status;
    tally_error_save(&error);
    return tally_fail(status, __FILE__, __LINE__, __func__, "%s", error.sentence);
}

uint64_t step_reporter_finish(step_reporter *r, double seconds)
{
    const uint64_t taken = r->run->step - r->first;

    r->run->result.seconds = seconds;
    if (taken) r->run->result.step_median_seconds = seconds / (double)taken;
    return taken;
}
