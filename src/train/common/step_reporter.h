/* step_reporter.h — how an asynchronous trainer reports completed steps to its run, which
 * logs, evaluates and saves them.  Only ranks that hold the weights report. */

#ifndef TALLY_TRAIN_COMMON_STEP_REPORTER_H
#define TALLY_TRAIN_COMMON_STEP_REPORTER_H

#include "tally/run.h"

#include "base/status.h"
#include "train/common/control.h"

typedef struct step_reporter {
    tally_run *run;     /* private to step_reporter.c */
    uint64_t first;     /* steps before the start or resume */
    double begun;       /* tally_now at the start or resume */
    uint64_t completed; /* steps, as far as the trainer has announced them */
    bool is_broken;     /* set by a trainer that has failed during a report */
    end_reason reason;  /* for which no more steps are reported */
    tally_status status;
    tally_error error;
} step_reporter;

/* END_NONE for an error that some of these ranks may not know, or that has cost a rank. */
end_reason end_reason_of(tally_status status, const tally_comm *ranks);

step_reporter step_reporter_open(tally_run *run);

/* Steps that were reported, and those of the whole run, which early stopping lowers. */
uint64_t step_reporter_done(const step_reporter *r);
uint64_t step_reporter_total(const step_reporter *r);

/* Whether the run has not ended, and has steps that are not reported. */
bool step_reporter_has_steps_left(const step_reporter *r);

/* The first step after `step` at which the run may save or validate the weights. */
uint64_t step_reporter_next_snapshot(const step_reporter *r, uint64_t step);

/* Whether a signal or the run asks the trainer to stop. */
bool step_reporter_wants_stop(const step_reporter *r);

/* Steps up to `completed` wait to be reported.  They share the time since the last report. */
void step_reporter_announce(step_reporter *r, uint64_t completed);

/* Reports that `done` steps are complete.  Collective over the ranks that hold weights.
 *
 * A stop, a divergence or an error that all those ranks know is not returned.  It sets r->reason;
 * the trainer then ends its workers, and returns step_reporter_close. */
tally_status step_reporter_report(step_reporter *r, uint64_t done,
                                  const tally_score *score, double rate, bool stop);

/* Likewise for the trainer's own check, TALLY_OK or TALLY_DIVERGED, on which those ranks agree. */
tally_status step_reporter_agree(step_reporter *r, tally_status check);

/* On any rank, once the workers have ended: gives the run the reason, and returns its status. */
tally_status step_reporter_close(step_reporter *r);

/* Records the duration of training in the run's result; returns the steps taken. */
uint64_t step_reporter_finish(step_reporter *r, double seconds);

#endif
