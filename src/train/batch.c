/* batch.c — the samples of a gradient, and its simulated cost.
 *
 *     rate factor(t), B samples     becomes     rate, B / factor(t) samples
 *
 * Smith, Kindermans, Ying and Le, Don't Decay the Learning Rate, Increase the Batch
 * Size, 2017, arXiv:1711.00489: the noise of a step depends on learning rate / batch
 * size, so either may change.  A larger batch merges several steps.  The run keeps
 * counting those, so that epochs, schedules and checkpoints refer to the same samples.
 * The part of the factor that whole steps cannot express stays in the learning rate. */

#include "train/batch.h"

#include "base/declaration.h"
#include "comm/transport/sim/sim.h"
#include "data/sequences.h"
#include "data/source.h"

#include <math.h>

/* The sum of the class weights in a batch, which replaces its number of samples; 0 if
 * nothing does.  With a partition a rank does not know the samples of the others, whose
 * mean weight is 1.  rows is scratch. */
static double class_weight_sum(const tally_sampler *sampler,
                               const tally_class_weights *w, uint64_t step, int part,
                               bool alone, uint64_t *rows)
{
    double sum = 0;

    if (!w || (sampler->shards && !alone)) return 0;
    for (int r = alone ? part : 0; r < (alone ? part + 1 : sampler->size); r++)
        sum = tally_class_weights_add(w, rows,
                                      tally_sampler_train(sampler, step, r, rows), sum);
    return sum;
}

tally_samples trainer_batch(const tally_sampler *sampler, const tally_class_weights *w,
                            int workers, uint64_t step, int part, bool alone,
                            uint64_t *rows)
{
    tally_samples s = {.split = TALLY_TRAIN, .step = step};

    if (!sampler) {
        s.count = 1;
        s.weight = alone ? 1 : 1.0 / workers;
        return s;
    }
    double weights = class_weight_sum(sampler, w, step, part, alone, rows);

    s.rows = rows;
    s.count = tally_sampler_train(sampler, step, part, rows);
    if (!alone) s.weight = 1.0 / (double)tally_sampler_global(sampler, step);
    if (alone && s.count) s.weight = 1.0 / (double)s.count;
    if (weights > 0) s.weight = 1 / weights;
    return s;
}

tally_samples trainer_batch_span(const tally_sampler *sampler,
                                 const tally_class_weights *w, uint64_t step,
                                 tally_span positions, bool alone, uint64_t *rows)
{
    double weights = alone ? 0 : class_weight_sum(sampler, w, step, 0, false, rows);

    tally_sampler_span(sampler, step, positions, rows);
    if (alone && w) weights = tally_class_weights_add(w, rows, positions.count, 0);
    if (!(weights > 0))
        weights =
            (double)(alone ? positions.count : tally_sampler_global(sampler, step));
    return (tally_samples){.split = TALLY_TRAIN,
                           .rows = rows,
                           .count = positions.count,
                           .weight = weights > 0 ? 1 / weights : 0,
                           .step = step};
}

void trainer_batch_weigh_tokens(const tally_sampler *sampler,
                                const tally_source *source, int part, uint64_t *rows,
                                tally_samples *s)
{
    size_t own = 0, all = 0;

    if (!source || !tally_sequences_of(source) || s->count == 0) return;
    for (int k = 1; k <= sampler->size;
         k++) { /* its own rows last, so that they stay */
        const size_t n =
            tally_sampler_train(sampler, s->step, (part + k) % sampler->size, rows);

        own = tally_sequences_counted(source, s->split, rows, n);
        all += own;
    }
    s->weight = (double)own / (double)all / (double)s->count;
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
