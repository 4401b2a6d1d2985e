/* workload.c — what one rank computes in a run, in seconds. */

#include "plan/cost/workload.h"

double workload_step(const workload *w, double batch, double micro_batches)
{
    return micro_batches * (w->per_batch + batch * w->per_sample) + w->update;
}

double workload_step_of(const workload *w, const tally_config *o)
{
    return workload_step(w, (double)o->batch,
                         o->accumulate ? (double)o->accumulate : 1);
}

void workload_scale(workload *w, double factor)
{
    w->per_sample *= factor;
    w->per_batch *= factor;
    w->update *= factor;
    w->per_flop *= factor;
    w->per_evaluated *= factor;
    w->features *= factor;
}
