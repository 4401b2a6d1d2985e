/* batch.c — the samples of a gradient, and its simulated cost.
 *
 * Dividing by the class weights or the tokens of a worker's own batch would cancel them in small
 * batches.  So class weights are divided by their expected sum, which is the number of samples, and
 * tokens by those of the global batch.  A sample of a small shard is drawn more often, and counts less
 * each time.
 *
 *     rate factor(t), B samples     becomes     rate, B / factor(t) samples
 *
 * Smith, Kindermans, Ying and Le, Don't Decay the Learning Rate, Increase the Batch
 * Size, 2017, arXiv:1711.00489: the noise of a step depends on learning rate / batch
 * size, so either may change.  A larger batch merges several steps.  The run keeps
 * counting those, so that epochs, schedules and checkpoints refer to the same samples.
 * The part of the factor that whole steps cannot express stays in the learning rate. */

#include "train/common/batch.h"

#include "base/declaration.h"
#include "comm/transport/sim/sim.h"
#include "data/sequences.h"
#include "data/shards.h"
#include "data/source.h"

#include <math.h>

/* ---- tokens ---- */

/* The counted tokens per example of a global batch; 0 without texts.  rows is scratch. */
static double mean_tokens(const tally_sampler *sampler, const batch_weighting *w,
                          uint64_t step, uint64_t *rows)
{
    size_t tokens = 0;

    if (!w || !w->texts) return 0;
    if (sampler->shards) return w->mean_tokens;
    for (int r = 0; r < sampler->size; r++)
        tokens += tally_sequences_counted(w->texts, TALLY_TRAIN, rows,
                                          tally_sampler_train(sampler, step, r, rows));
    return (double)tokens / (double)tally_sampler_global(sampler, step);
}

/* Without peers, data/packing.c divides by the mean tokens of s.  This replaces them by `mean`. */
static void divide_by_tokens(const batch_weighting *w, double mean, tally_samples *s)
{
    if (w && mean > 0 && s->count > 0)
        s->weight *=
            (double)tally_sequences_counted(w->texts, s->split, s->rows, s->count) /
            (double)s->count / mean;
}

void trainer_batch_weigh_tokens(const tally_sampler *sampler, const batch_weighting *w,
                                int part, uint64_t *rows, tally_samples *s)
{
    if (!w || !w->texts) return;
    const double mean = mean_tokens(sampler, w, s->step, rows);

    tally_sampler_train(sampler, s->step, part, rows);
    divide_by_tokens(w, mean, s);
}

/* ---- shards ---- */

/* The mean number of steps between two uses of a sample. */
static double shard_period(const tally_sampler *sampler, int part)
{
    const double batches =
        (double)sampler->shards->count[part] / (double)sampler->batch;

    return sampler->anew ? fmax(batches, 1) : ceil(batches);
}

double trainer_batch_shard_weight(const tally_sampler *sampler,
                                  const batch_weighting *w, uint64_t step, int part)
{
    double sum = 0;

    if (!w || !w->weighs_shards) return 1;
    for (int r = 0; r < sampler->size; r++)
        sum += shard_period(sampler, r) * (double)tally_sampler_count(sampler, step, r);
    return shard_period(sampler, part) * (double)tally_sampler_global(sampler, step) /
           sum;
}

/* ---- batches ---- */

tally_samples trainer_batch(const tally_sampler *sampler, const batch_weighting *w,
                            int workers, uint64_t step, int part, bool alone,
                            uint64_t *rows)
{
    tally_samples s = {.split = TALLY_TRAIN, .step = step};

    if (!sampler) {
        s.count = 1;
        s.weight = alone ? 1 : 1.0 / workers;
        return s;
    }
    const double tokens = alone ? mean_tokens(sampler, w, step, rows) : 0;

    if (!alone)
        s.weight = trainer_batch_shard_weight(sampler, w, step, part) /
                   (double)tally_sampler_global(sampler, step);
    s.rows = rows;
    s.count = tally_sampler_train(sampler, step, part, rows);
    if (!alone || s.count == 0) return s;
    s.weight =
        w && w->weighs_shards && !w->mix_weighs_shards
            ? shard_period(sampler, part) * workers / (double)sampler->train_count
            : 1.0 / (double)s.count;
    divide_by_tokens(w, tokens, &s);
    return s;
}

tally_samples trainer_batch_span(const tally_sampler *sampler, const batch_weighting *w,
                                 uint64_t step, tally_span positions, bool alone,
                                 uint64_t *rows)
{
    const double tokens = alone ? mean_tokens(sampler, w, step, rows) : 0;
    const double divisor =
        alone ? (double)positions.count : (double)tally_sampler_global(sampler, step);
    tally_samples s = {.split = TALLY_TRAIN,
                       .rows = rows,
                       .count = positions.count,
                       .weight = divisor > 0 ? 1 / divisor : 0,
                       .step = step};

    tally_sampler_span(sampler, step, positions, rows);
    divide_by_tokens(w, tokens, &s);
    return s;
}

bool trainer_batch_grows(const tally_schedule *growth)
{
    return !tally_provides(&growth->ops->about, NULL, "constant_factor");
}

uint64_t trainer_batch_joined(const tally_schedule *growth, uint64_t step,
                              uint64_t left, double *rest)
{
    double factor = tally_schedule_rate(growth, step);
    uint64_t joined = 1;

    *rest = 1;
    if (!(factor < 1)) return 1;
    if (factor * (double)left < 1)
        joined = left;
    else
        joined = (uint64_t)llround(1 / factor);
    if (joined > left) joined = left;
    *rest = factor * (double)joined;
    return joined;
}

double trainer_batch_seconds(const tally_objective *f, const tally_comm *c,
                             tally_samples s, double flops)
{
    if (!f->ops->cost || !sim_counts_flops(c)) return 0;
    return f->ops->cost(f, s).flops / flops;
}
