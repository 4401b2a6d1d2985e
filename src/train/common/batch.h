/* batch.h — the samples of a gradient, and its simulated cost. */

#ifndef TALLY_TRAIN_COMMON_BATCH_H
#define TALLY_TRAIN_COMMON_BATCH_H

#include "tally/comm.h"
#include "tally/objective.h"
#include "tally/schedule.h"

#include "model/loss/class_weights.h"

/* How much each sample counts.  All zero: the samples of a batch count equally. */
typedef struct batch_weighting {
    const tally_class_weights *classes; /* borrowed; NULL: none */
    /* texts: borrowed; NULL unless the loss is a mean over tokens. */
    const tally_source *texts;
    double mean_tokens,
        token_variance; /* of an example; the variance is over the squared mean */

    bool weighs_shards;     /* by their sizes */
    bool mix_weighs_shards; /* so local gradients do not */
    bool weighs_updates;    /* each worker's own, and not the mean of a round */
} batch_weighting;

/* The samples of worker `part` in a step; their indices are written to `rows`.
 * alone: the mean of the workers' gradients estimates that of the objective; otherwise their sum
 * does.  sampler: NULL without data; w may be NULL. */
tally_samples trainer_batch(const tally_sampler *sampler, const batch_weighting *w,
                            int workers, uint64_t step, int part, bool alone,
                            uint64_t *rows);

/* The samples for some positions of the global batch, which no partition divides.  rows has
 * capacity for all of that batch. */
tally_samples trainer_batch_span(const tally_sampler *sampler, const batch_weighting *w,
                                 uint64_t step, tally_span positions, bool alone,
                                 uint64_t *rows);

/* For a worker that is not alone but has no peers: weighs the packed examples of s, which are in
 * `rows`, by their counted tokens. */
void trainer_batch_weigh_tokens(const tally_sampler *sampler, const batch_weighting *w,
                                int part, uint64_t *rows, tally_samples *s);

/* The weight of a sample of worker `part`, over the mean weight in that step. */
double trainer_batch_shard_weight(const tally_sampler *sampler,
                                  const batch_weighting *w, uint64_t step, int part);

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
