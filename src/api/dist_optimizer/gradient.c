/* gradient.c — what both drivers do in a step: hand the program's gradient to the trainer, and log. */

#include "api/dist_optimizer/dist_optimizer.h"
#include "kernels/vector/arrays.h"
#include "run/accounting.h"

tally_status dist_copy_gradient(const tally_dist_optimizer *o, double factor,
                                tally_real *g, tally_listener listener,
                                tally_score *score)
{
    const tally_span all = {0, o->objective.layout.length};

    if (g && o->g)
        tally_vector_scale((tally_real)factor, o->g, all.count, g);
    else if (g)
        tally_vector_zero(all.count, g);
    score->count++;
    return listener.ready ? listener.ready(listener.context, all) : TALLY_OK;
}

tally_status dist_log_step(const tally_run *run)
{
    const uint64_t every = run->options->log_every;

    if (!run->metrics || (every && run->step % every != 0)) return TALLY_OK;
    const job_counters counters = job_counters_of(run);

    return job_counters_log(&counters);
}
