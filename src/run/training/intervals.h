/* intervals.h — after which steps a run logs, saves and validates.
 *
 * Unless it says otherwise, a function is collective over the ranks that hold weights. */

#ifndef TALLY_RUN_TRAINING_INTERVALS_H
#define TALLY_RUN_TRAINING_INTERVALS_H

#include "run/training/hooks.h"
#include "run/training/pacing.h"

/* Times and durations are by tally_now of this rank.  All other fields are the same on all ranks. */
typedef struct run_intervals {
    bool evaluates_each_epoch; /* may be set before training */
    bool
        opens_folder; /* likewise: without one, see run/checkpoint/schedule/automatic_folder.h */
    bool is_requested; /* see run_intervals_request */
    double requested_seconds;

    uint64_t first_step, checked_step, logged_step;
    uint64_t log_steps;   /* that take a minute; 0: not measured yet */
    uint64_t skips_until; /* epochs that end before this step get no checkpoint */
    uint64_t epochs_per_evaluation;
    uint64_t timed_steps[2]; /* of the last two checkpoints, if saved by time; else 0 */
    bool logs_at_check, has_warned_of_saves;
    double step_seconds;

    double began_at, checked_at, checked_spent, saved_at, validated_at;
    pacing_history saves, subsets;
} run_intervals;

/* What is due after a step. */
typedef struct step_actions {
    bool ends_epoch, logs, saves, validates_subset, stops;
    bool is_timed; /* the checkpoint is due only by time */
    bool skips;    /* the epoch is too short for a checkpoint */
} step_actions;

tally_status run_intervals_begin(tally_run *run);

/* Communicates only after the steps that it has planned for that. */
tally_status run_intervals_decide(const step_event *event, step_actions *due);

/* Saves the checkpoint that is due.  A signal that has arrived by then may set due->stops. */
tally_status run_intervals_save(tally_run *run, step_actions *due);

/* Records the time of a validation that began at `start`.  Local. */
void run_intervals_validated(tally_run *run, double start, bool is_subset);

/* Whether the epoch that has just ended is evaluated.  It never depends on time.  Local. */
bool run_intervals_evaluates_epoch(const tally_run *run);

/* Asks for a checkpoint at least so often, in place of one after each epoch.  0: after the next
 * step.  All ranks pass the same value.  Local. */
void run_intervals_request(tally_run *run, double seconds);

#endif
