/* gpu.c — what --pcie changes in a prediction: the costs of a rank, and NCCL as the baseline. */

#include "plan/cost/prediction.h"
#include "tools/bench/predict/plan.h"

#include <math.h>

cost_gpu bench_gpu_cost(const bench_gpu *gpu, size_t weights)
{
    if (!(gpu->pcie > 0)) return (cost_gpu){0};
    return rates_of_gpu(
        rates_pass_seconds(&(rank_rates){.memory = gpu->memory}, weights),
        (double)(weights * sizeof(tally_real)) / gpu->pcie);
}

/* NCCL gets the best case: only the links and PCIe take time, and the processors none. */
tally_status bench_step_of_nccl(const bench_plan *p, const bench_cluster *c, int ranks,
                                bench_step *s)
{
    tally_config o = *bench_methods_plain(&p->methods)->request->resolved;
    cost_job job = p->job;
    char ring[] = "allreduce:algorithm=ring";

    *s = bench_plain_step(p, c, ranks);
    if (isnan(s->samples))
        return TALLY_FAIL(UNSUPPORTED, "all-reduce has no prediction");
    o.exchange = ring;
    job.options = &o;
    job.network = bench_network_of(c, ranks);
    job.compute = s->compute;
    job.pass = 0;
    job.sizes.table = (cost_table){0};
    TALLY_TRY(plan_step_cost(job, &s->cost));
    s->cost.statistics = s->cost.control = (tally_transfer){0};
    s->name = BENCH_NCCL;
    s->work = 0;
    s->samples *= s->step / step_cost_seconds(&s->cost);
    s->step = step_cost_seconds(&s->cost);
    return TALLY_OK;
}
