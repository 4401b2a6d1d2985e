/* step_reporter.h — how an asynchronous trainer reports completed steps to its run, which
 * logs, evaluates and saves them.  Only ranks that hold the weights report. */

#ifndef TALLY_TRAIN_STEP_REPORTER_H
#define TALLY_TRAIN_STEP_REPORTER_H

#include "tally/run.h"

typedef struct step_reporter {
    tally_run *run;     /* private to step_reporter.c */
    uint64_t first;     /* steps before the start or resume */
    double begun;       /* tally_now at the start or resume */
    uint64_t completed; /* steps, as far as the trainer has announced them */
} step_reporter;

step_reporter step_reporter_open(tally_run *run);

/* Steps that were reported, and those of the whole run, which early stopping lowers. */
uint64_t step_reporter_done(const step_reporter *r);
uint64_t step_reporter_total(const step_reporter *r);

/* Whether a signal or the run asks the trainer to stop. */
bool step_reporter_wants_stop(const step_reporter *r);

/* Steps up to `completed` wait to be reported.  They share the time since the last report. */
void step_reporter_announce(step_reporter *r, uint64_t completed);

/* Reports that `done` steps are complete.  Collective over the ranks that hold weights. */
tally_status step_reporter_report(step_reporter *r, uint64_t done,
                                  const tally_score *score, double rate, bool stop);

/* Records the duration of training in the run's result; returns the steps taken. */
uint64_t step_reporter_finish(step_reporter *r, double seconds);

#endif
