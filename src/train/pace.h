/* pace.h — how long steps take: their sum and their median. */

#ifndef TALLY_TRAINER_PACE_H
#define TALLY_TRAINER_PACE_H

#include "tally/run.h"

enum { PACE_TIMES_KEPT = 4096 };

/* Starts as {0}. */
typedef struct trainer_pace {
    double times[PACE_TIMES_KEPT]; /* the last steps, seconds */
    uint64_t taken;                /* steps of this session */
    double seconds;
} trainer_pace;

void trainer_pace_add(trainer_pace *p, double seconds);

/* Traces and adds a step, counted from 1.  The first returns the time for the second. */
double trainer_pace_begin(tally_comm *c, uint64_t step);
void trainer_pace_end(trainer_pace *p, tally_comm *c, double begin);

/* Completes *s from its encode, wait and decode: all other time counts as gradients. */
void trainer_pace_account(const trainer_pace *p, tally_spent *s);

/* Adds the `transfer` seconds for which this rank has waited since its last step, and then the
 * *wait by which the slowest rank's sum is larger.  Collective. */
tally_status trainer_pace_align(trainer_pace *p, tally_comm *c, double transfer,
                                double *wait);

/* result->seconds and step_median_seconds <- those of the steps so far. */
void trainer_pace_tell(trainer_pace *p, tally_result *result);

#endif
