/* forecast.h — what a run on several ranks gains over one host, said after its first steps.
 *
 * Only rank 0 computes it.  It sends no message, and does not change the result.  Local. */

#ifndef TALLY_RUN_AUTO_FORECAST_H
#define TALLY_RUN_AUTO_FORECAST_H

#include "plan/cost/choice.h"
#include "plan/request/settings.h"
#include "run/auto/workload.h"
#include "run/training/hooks.h"

enum {
    FORECAST_SHORT_SECONDS = 5
}; /* a shorter run gets no warning or advice on its speed */

/* The caller sets the first field, and zeroes the others. */
typedef struct run_forecast {
    const settings *request; /* what the user said; resolved */
    step_hook hook;
    uint64_t first_step, window_step; /* of this process; of the steps that are timed */
    tally_spent window_spent;
    double setup_seconds;
    workload load;                    /* of the whole network */
    double seconds, one_host_seconds; /* of all steps; 0: not known */
    double min_seconds; /* if validation ends the run as early as it can */
    auto_choice better; /* if the run gains too little */
} run_forecast;

/* Before an open run trains; it borrows the forecast. */
void forecast_begin(run_forecast *f, tally_run *run);

/* Prints the forecast messages for a dry run, from a few gradients and the cost model. */
void forecast_without_steps(run_forecast *f, const tally_run *run);

/* suggestion.c: tells the observer of --strategy auto if rank 0 of a finished run has waited for other hosts
 * during more than half of its training time.  given: what the user said; resolved. */
void auto_suggest(const tally_run *run, const settings *given);

/* Null if there was none; owned by the caller. */
json_t *forecast_json(const run_forecast *f);

#endif
