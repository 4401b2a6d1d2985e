/* batch.h — which samples a gradient is of, and what it costs. */

#ifndef TALLY_TRAIN_BATCH_H
#define TALLY_TRAIN_BATCH_H

#include "tally/run.h"

/* Part `part` of a step, of as many as there are workers.  rows: room for them.
 *
 * alone   its gradient is a mean of its own; else those of all parts add up to the mean
 *         of the step */
tally_samples trainer_batch(const tally_run *run, uint64_t step, int part, bool alone,
                            uint64_t *rows);

/* Whether batch-schedule is anything but constant. */
bool trainer_batch_grows(const tally_run *run);

/* How many steps are taken as one from `step` on, inside its epoch and the run: the inverse
 * of the factor that batch-schedule has there.  *rest <- what is left of that factor, for
 * the rate: 1 where their product is. */
uint64_t trainer_batch_joined(const tally_run *run, uint64_t step, double *rest);

/* Seconds that its gradient takes a rank of `flops` FLOP/s, for simulated comms; 0 where
 * the clock tells. */
double trainer_batch_seconds(const tally_run *run, tally_samples s, double flops);

#endif
