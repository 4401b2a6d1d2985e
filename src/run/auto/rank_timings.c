/* rank_timings.c — times a step on each rank, and combines the timings of all ranks for the cost model. */

#include "run/auto/rank_timings.h"

#include "base/allocation.h"
#include "base/scalar.h"
#include "base/status.h"
#include "comm/collective/blocking.h"
#include "parallel/attack/attack.h"
#include "run/auto/measurement.h"
#include "run/auto/speeds.h"
#include "run/step_cost.h"

#include <math.h>

/* The stages of a pipeline differ. */
static void take_largest(cost_sizes *a, const cost_sizes *b)
{
    a->weights = tally_max(a->weights, b->weights);
    a->buffers = tally_max(a->buffers, b->buffers);
    a->norm_layers = tally_max(a->norm_layers, b->norm_layers);
    a->norm_channels = tally_max(a->norm_channels, b->norm_channels);
    for (size_t i = 0; i < 2; i++)
        a->factors[i] = tally_max(a->factors[i], b->factors[i]);
}

static void take_slowest(auto_timings *a, const auto_timings *b)
{
    a->load.per_sample = fmax(a->load.per_sample, b->load.per_sample);
    a->load.per_batch = fmax(a->load.per_batch, b->load.per_batch);
    a->load.update = fmax(a->load.update, b->load.update);
    a->load.per_evaluated = fmax(a->load.per_evaluated, b->load.per_evaluated);
    a->load.features = fmax(a->load.features, b->load.features);
    take_largest(&a->load.sizes, &b->load.sizes);
    a->flop = fmax(a->flop, b->flop);
    a->pass = fmax(a->pass, b->pass);
    a->update = fmax(a->update, b->update);
    /* A rank without a GPU sets the pace of the others. */
    a->gpu = a->gpu.copy > 0 && b->gpu.copy > 0
                 ? rates_of_gpu(fmax(a->gpu.pass, b->gpu.pass),
                                fmax(a->gpu.copy, b->gpu.copy))
                 : (cost_gpu){0};
}

/* Each method was timed on one rank, which may be faster than the slowest.  A pass over the weights is
 * too short to tell that alone, and a step may be slow for other reasons than its CPU.  A program has timed
 * them on all ranks. */
static void take_methods(auto_conditions *c, const auto_timings *rank, double step)
{
    auto_timings *slowest = &c->timings;
    const double time = c->speeds.differ && !c->program.timer
                            ? fmax(rank->pass / slowest->pass, step)
                            : 1;

    c->speeds.max_saving = fmax(c->speeds.max_saving, 1 - time);
    for (size_t k = 0; k < AUTO_METHODS; k++) {
        slowest->work[k] = fmax(slowest->work[k], rank->work[k] / time);
        slowest->serve[k] = fmax(slowest->serve[k], rank->serve[k] / time);
    }
}

/* A trial has no attack, so its delays are added to as many steps as the trial has timed.  It
 * slows the gradient and the sleep, but not the optimizer. */
tally_status auto_time_steps(const tally_run *run, step_source steps, workload *load)
{
    if (steps.of_program)
        *load = *steps.of_program;
    else
        TALLY_TRY(trial_measure(run, steps.ops, load));
    const size_t count = tally_max(load->timed, 1);
    double usual = workload_step_of(load, run->options), seconds[WORKLOAD_MAX_TIMED];

    if (!run->attack.lies || !run->attack.ops->delay || !(usual > 0)) return TALLY_OK;
    const double update = fmax(load->update - workload_sleep(run), 0);

    TALLY_TRY(tally_attack_delay_trial(run->options->attack, run->comm,
                                       run->options->seed, usual - update, seconds,
                                       count));
    for (size_t i = 0; i < count; i++)
        seconds[i] += update;
    workload_scale(load, workload_take_times(load, seconds, count) / usual);
    return TALLY_OK;
}

/* A rank's few gradients do not tell whether it is late more often than the others, so
 * all get the mean. */
tally_status auto_gather_timings(const tally_run *run, step_source steps, double *times,
                                 auto_conditions *c)
{
    TALLY_SCOPED auto_timings *all = NULL;
    late_steps late = {0};

    c->program = steps.costs;
    TALLY_TRY(run->resume && steps.ops ? auto_time_given(c, run->options, run->comm)
                                       : auto_time_methods(c, run->comm));
    TALLY_TRY(tally_gather_new(run->comm, &c->timings, sizeof *all, &all));
    c->timings = all[0];
    for (int r = 0; r < run->comm->size; r++) {
        take_slowest(&c->timings, &all[r]);
        times[r % run->workers] =
            fmax(times[r % run->workers], workload_step_of(&all[r].load, run->options));
        late.share += all[r].load.late.share / run->comm->size;
        late.excess += all[r].load.late.excess / run->comm->size;
    }
    c->steps = (double)steps.steps;
    c->job.sizes = c->timings.load.sizes;
    c->job.gpu = c->timings.gpu;
    c->job.is_timed_by_program = c->program.timer;
    run_describe_statistics(run, &c->job);
    TALLY_TRY(auto_compare_speeds(run, times, late, &c->speeds));
    for (int r = 0; r < run->workers; r++)
        times[r] = times[r] > 0
                       ? times[r] / workload_step_of(&c->timings.load, run->options)
                       : 1;
    for (int r = 0; r < run->comm->size; r++)
        take_methods(c, &all[r], times[r % run->workers]);
    workload_scale(&c->timings.load, 1 + late.excess);
    c->times = times;
    return TALLY_OK;
}
