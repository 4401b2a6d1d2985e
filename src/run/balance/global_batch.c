/* global_batch.c — the global batch size of a run that resumes on workers that cannot divide it. */

#include "run/balance/global_batch.h"

#include "base/declaration.h"
#include "plan/method/micro_batches.h"
#include "run/checkpoint/description.h"
#include "run/internals.h"

tally_status run_recall_planned_batch(tally_run *run)
{
    json_auto_t *description = NULL;
    resumed_batch stored = {0};

    if (run->resume) TALLY_TRY(tally_description_find(&description, run->resume));
    if (description) tally_micro_batches_read(&stored, description);
    run_internals_of(run)->stored_global_batch = stored.global;
    run_internals_of(run)->stored_micro_batch = stored.micro;
    return TALLY_OK;
}

static uint64_t sum_of_equal_batches(const tally_run *run)
{
    return run->sampler.batch * (uint64_t)run->workers;
}

uint64_t run_planned_batch(const tally_run *run)
{
    const uint64_t sum = sum_of_equal_batches(run), workers = (uint64_t)run->workers,
                   stored = run_internals_of(run)->stored_global_batch;
    const bool is_rounded = sum && stored % workers != 0 &&
                            tally_micro_batches_approximate(sum, stored, workers) &&
                            !tally_provides(&run->trainer->about, NULL, "full_batch");

    return is_rounded ? stored : sum;
}

uint64_t run_global_batch(const tally_run *run)
{
    return run->learner && run->learner->shares ? run->learner->shares->samples.total
                                                : sum_of_equal_batches(run);
}

/* A micro-batch is kept only if more workers have made it smaller, so that it can grow again. */
json_t *run_planned_batch_json(const tally_run *run)
{
    const run_internals *in = run_internals_of(run);
    const tally_config *o = run->options;
    const bool has_shrunk = o->accumulate == 1 && o->batch < in->stored_micro_batch;

    if (!in->stored_global_batch || run_planned_batch(run) != in->stored_global_batch ||
        (!has_shrunk && sum_of_equal_batches(run) == in->stored_global_batch))
        return NULL;
    return json_pack("{s:I, s:I}", "global", (json_int_t)in->stored_global_batch,
                     "micro",
                     (json_int_t)(has_shrunk ? in->stored_micro_batch : o->batch));
}
