/* pacing.h — the time between a run's saves, and between its validations, as pure arithmetic. */

#ifndef TALLY_RUN_TRAINING_PACING_H
#define TALLY_RUN_TRAINING_PACING_H

#include <stdint.h>

enum { PACING_DURATIONS = 3, PACING_SAVE_SECONDS = 600 };

typedef enum paced_work { PACED_SAVE, PACED_SUBSET } paced_work;

/* The durations of one kind of work.  Starts as {0}. */
typedef struct pacing_history {
    double last[PACING_DURATIONS];
    uint64_t count;
    double spacing; /* the seconds to wait after the last one, at least */
} pacing_history;

/* The history after one more duration. */
pacing_history pacing_record(pacing_history h, paced_work work, double seconds);

/* The least of the last durations, of which there is at least one. */
double pacing_cost(const pacing_history *h);

/* The seconds after a save from which the next one is due.  step: the seconds of a step.
 * requested: the longest interval that is wanted, or infinity. */
double pacing_save_interval(double spacing, double step, double requested);

/* The same for a subset of the validation set. */
double pacing_subset_interval(double spacing, double step);

#endif
