/* quantization.c — logs what --precision does to each tensor.
 *
 * One more forward and backward pass, on a batch of rank 0, measures it. */

#include "run/metrics/quantization.h"

#include "base/allocation.h"
#include "model/net.h"
#include "model/precision/quantization.h"
#include "run/accounting.h"
#include "train/common/learner/learner.h"

#include <stdio.h>

static tally_status log_operand(tally_run *run, const char *tensor, const char *operand,
                                const tally_quantization *q)
{
    static const char *const figures[] = {"error", "underflow", "saturation"};
    const tally_real values[] = {q->error, q->underflow, q->saturation};
    char name[2 * TALLY_NAME_MOST + 64];

    for (size_t i = 0; q->count > 0 && i < sizeof values / sizeof *values; i++) {
        snprintf(name, sizeof name, "quantization/%s/%s/%s", tensor, operand,
                 figures[i]);
        TALLY_TRY(run_log(run, name, (double)(values[i] / q->count)));
    }
    return TALLY_OK;
}

tally_status run_log_quantization(tally_run *run)
{
    static const char *const operands[] = {"weight", "input", "gradient"};
    const tally_layout *layout = &run->net.layout;
    TALLY_SCOPED_ARENA arena = {0};

    if (!run->metrics || !tally_net_quantizes(&run->net)) return TALLY_OK;
    /* The first step of the epoch has a whole batch. */
    const uint64_t epoch = tally_sampler_steps(&run->sampler);
    const uint64_t step = (run->step - 1) / epoch * epoch;
    const size_t count = layout->count * QUANTIZED_OPERANDS;
    uint64_t *rows = tally_arena_allocate(
        &arena, tally_sampler_count(&run->sampler, step, 0) + 1, sizeof *rows);
    tally_quantization *q = tally_arena_allocate(&arena, count, sizeof *q);

    TALLY_TRY(tally_arena_check(&arena, "measuring the quantization error"));
    tally_samples s = {.rows = rows,
                       .count = tally_sampler_train(&run->sampler, step, 0, rows),
                       .weight = 1 / (double)tally_sampler_global(&run->sampler, step),
                       .step = step};

    if (s.count > run->options->batch) s.count = (size_t)run->options->batch;
    TALLY_TRY(tally_net_quantization(&run->net, run->learner->w, s, q));
    for (size_t i = 0; i < count; i++)
        TALLY_TRY(log_operand(run, layout->tensors[i / QUANTIZED_OPERANDS].name,
                              operands[i % QUANTIZED_OPERANDS], &q[i]));
    return TALLY_OK;
}
