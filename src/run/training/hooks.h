/* hooks.h — the list of functions that a run calls after each step. */

#ifndef TALLY_RUN_TRAINING_HOOKS_H
#define TALLY_RUN_TRAINING_HOOKS_H

#include "tally/run.h"

/* The arguments of run->after_step: see tally/run.h. */
typedef struct step_event {
    tally_run *run;
    const tally_score *score;
    double rate;
    bool stop;
} step_event;

typedef struct step_hook {
    /* Called on the ranks that hold weights.  A failure skips the later hooks. */
    tally_status (*call)(void *context, const step_event *event);
    void *context;
    struct step_hook *next; /* NULL at first */
} step_hook;

/* Appends a hook to an open run, after the run's own.  The hook is borrowed for as long as
 * the run trains.  Local. */
void run_hooks_add(tally_run *run, step_hook *hook);

/* Does nothing if the run does not have the hook.  Local. */
void run_hooks_remove(tally_run *run, const step_hook *hook);

/* The initial value of run->after_step: calls the hooks in order.  Collective. */
tally_status run_hooks_call(tally_run *run, const tally_score *score, double rate,
                            bool stop);

#endif
