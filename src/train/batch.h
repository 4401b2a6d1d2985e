/* batch.h — the samples of a gradient, and its simulated cost. */

#ifndef TALLY_TRAIN_BATCH_H
#define TALLY_TRAIN_BATCH_H

#include "tally/comm.h"
#include "tally/objective.h"
#include "tally/schedule.h"

#include "model/loss/class_weights.h"

/* The samples of worker `part` in a step; their indices are written to `rows`.
 * alone: the gradient is the mean over these samples; otherwise the gradients of all
 * workers add up to the mean over the step.  sampler: NULL without data; w: NULL
 * without class weights. */
tally_samples trainer_batch(const tally_sampler *sampler, const tally_class_weights *w,
                            int workers, uint64_t step, int part, bool alone,
                            uint64_t *rows);

/* The same for some positions of the global batch, which no partition divides.  rows has
 * capacity for all of that batch. */
tally_samples trainer_batch_span(const tally_sampler *sampler,
                                 const tally_class_weights *w, uint64_t step,
                                 tally_span positions, bool alone, uint64_t *rows);

/* For a worker without peers whose gradient is added to those of the others: weighs the packed
 * examples of s, which are in `rows`, by their share of the step's counted tokens. */
void trainer_batch_weigh_tokens(const tally_sampler *sampler,
                                const tally_source *source, int part, uint64_t *rows,
                                tally_samples *s);

/* Whether batch-schedule is anything but constant. */
bool trainer_batch_grows(const tally_schedule *growth);

/* The number of steps that are merged from `step` on: the inverse of the batch
 * schedule's factor, and at most `left`.  *rest <- the
 * remaining factor on the learning rate. */
uint64_t trainer_batch_joined(const tally_schedule *growth, uint64_t step,
                              uint64_t left, double *rest);

/* Seconds that the gradient takes at `flops` FLOP/s on a comm that counts FLOPs; else 0. */
double trainer_batch_seconds(const tally_objective *f, const tally_comm *c,
                             tally_samples s, double flops);

#endif
