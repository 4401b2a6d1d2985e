/* schedule.h — the order of forward and backward passes in a pipeline: 1F1B.
 *
 *     stage 0   F0 F1 F2       B0 F3 B1    B2    B3
 *     stage 1      F0 F1    B0 F2 B1 F3 B2    B3
 *     stage 2         F0 B0 F1 B1 F2 B2 F3 B3
 *
 * A stage runs forward passes until its share of micro-batches is in flight, and then
 * alternates.  With m micro-batches, p equal stages idle for (p - 1) / (m + p - 1) of a
 * step.  Narayanan et al., Efficient Large-Scale Language Model Training on GPU Clusters
 * Using Megatron-LM, 2021, arXiv:2104.04473.
 *
 * That order leaves no time for messages.  Between hosts each stage therefore runs one more
 * micro-batch ahead of the next (an eager schedule).  Micro-batches that are short beside
 * the latency need more: a stage with k in flight waits for m / k round trips in a step.  So
 * it runs as far ahead as a small budget of memory allows.  The result is the same. */

#ifndef TALLY_TRAIN_OTHER_PIPELINE_SCHEDULE_H
#define TALLY_TRAIN_OTHER_PIPELINE_SCHEDULE_H

#include <stddef.h>

typedef struct pipeline_schedule {
    size_t stages;
    size_t micro_batches; /* in a step */
    bool may_have_more;   /* as with packed examples, whose lengths vary */
    bool eager;
    size_t ahead; /* micro-batches that every stage but the last may have in flight */
    const char *shares; /* borrowed; as in net_split */
} pipeline_schedule;

/* The most micro-batches that are between their forward and backward pass in a stage. */
static inline size_t pipeline_in_flight(const pipeline_schedule *s, size_t stage)
{
    size_t count = 1 + (s->stages - 1 - stage) * (s->eager ? 2 : 1);

    if (stage + 1 < s->stages && count < s->ahead) count = s->ahead;
    return s->may_have_more || count < s->micro_batches ? count : s->micro_batches;
}

/* Whether a forward pass comes next, after so many passes of `count` micro-batches. */
static inline bool pipeline_goes_forward(size_t in_flight, size_t count, size_t forward,
                                         size_t backward)
{
    return forward < count && forward - backward < in_flight;
}

#endif
