/* step_cost.c — the cost of a step of a run that is not open. */

#include "run/step_cost.h"

#include "base/scalar.h"
#include "run/rows/exchange.h"
#include "run/setup/batch_norm.h"
#include "run/setup/buckets.h"

void run_describe_statistics(const tally_run *run, cost_job *job)
{
    if (job->sizes.norm_layers == 0) return;
    job->local_statistics[false] = run_batch_norm_is_local(run, false);
    job->local_statistics[true] = run_batch_norm_is_local(run, true);
}

tally_status run_step_cost(cost_job job, step_cost *cost)
{
    const cost_table *t = &job.sizes.table;

    job.sends_rows = run_sends_rows(job.options, t, &job.network);
    const size_t vector =
        (job.sizes.weights - (job.sends_rows ? t->rows * t->width : 0)) *
        sizeof(tally_real);
    size_t bucket;

    TALLY_TRY(run_bucket_bytes(job.options, &bucket));
    job.buckets = bucket && vector ? tally_divide_up(vector, bucket) : 1;
    job.shares_statistics =
        !job.local_statistics[run_compresses_gradients(job.options)];
    return train_cost(&job, cost);
}
