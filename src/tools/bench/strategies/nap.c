/* nap.c — makes a run compute for as long as `tally bench predict --compute` assumes.
 *
 * A trainer sleeps for the difference between that time and its own on this machine.  ADMM's own time is
 * unrelated to a gradient's, so it gets a speed and finds the difference itself. */

#include "tools/bench/strategies/nap.h"

#include "base/declaration.h"
#include "base/option.h"
#include "plan/plan.h"
#include "tools/bench/predict/plan.h"
#include "train/admm/driver.h"

#include <math.h>
#include <stdio.h>

/* The seconds of a rank's step here.  The FLOP clock is made to charge only the update. */
static tally_status time_step(const bench_plan *p, int ranks, double *seconds)
{
    enum { TIMED_BATCHES = 6 };

    const double batch = p->strong ? ceil(p->batch / ranks) : p->batch,
                 micro_batches = fmax((double)p->run.options->accumulate, 1);
    workload w;

    TALLY_TRY(
        workload_measure(&p->run, TIMED_BATCHES * batch, workload_rates(&p->run), &w));
    *seconds = sim_counts_flops(p->alone)
                   ? w.update
                   : workload_step(&w, batch / micro_batches, micro_batches);
    return TALLY_OK;
}

static tally_status measure_alone(tally_comm *alone, const strategies_job *j,
                                  bench_cluster cluster, int first_ranks, int ranks,
                                  strategies_nap *nap)
{
    __attribute__((cleanup(bench_plan_close)))
    bench_plan p = {.methods.request = &j->request};
    const bench_given given = {
        .compute = j->compute,
        .core = {(double)NAN, (double)NAN},
        .factors = 1,
        .bare = true,
        .is_elsewhere = true,
        .max_memory = (double)INFINITY
    };
    json_auto_t *options = strategies_job_options(j);
    double own = 0;

    if (!options) return TALLY_FAIL(MEMORY, "no memory for the options");
    json_object_del(options, "trainer"); /* with a nap of its own */
    TALLY_TRY(bench_plan_measure(alone, options, &given, &p));
    TALLY_TRY(bench_plan_fix_batch(&p, &cluster, first_ranks));
    TALLY_TRY(time_step(&p, ranks, &own));
    nap->seconds = fmax(bench_compute_seconds(&p, ranks) - own, 0);
    nap->flops = bench_flops(&p);
    return TALLY_OK;
}

tally_status strategies_nap_measure(tally_comm *c, const strategies_job *j,
                                    int first_ranks, int ranks, strategies_nap *nap)
{
    const tally_network net = tally_network_of(c);
    const bench_cluster cluster = {tally_ranks_per_node(&net), .measured = net};
    tally_comm *alone;

    TALLY_TRY(tally_comm_split(c, c->rank, 0, &alone));
    const tally_status status =
        c->rank == 0 ? measure_alone(alone, j, cluster, first_ranks, ranks, nap)
                     : TALLY_OK;

    tally_comm_close(alone);
    TALLY_TRY(tally_agree(c, status));
    return comm_broadcast(c, 0, nap, sizeof *nap);
}

tally_status strategies_nap_set(strategies_nap nap, settings *request, bool *is_set)
{
    const tally_about *trainer =
        tally_spec_member(&tally_trainer_family, request->resolved->trainer);
    const bool takes_gradients = tally_options_find(trainer, "nap");
    char value[32];

    *is_set = takes_gradients
                  ? nap.seconds > 0
                  : nap.flops > 0 && tally_options_find(trainer, "nap_flops");
    if (!*is_set) return TALLY_OK;
    snprintf(value, sizeof value, "%.9g", takes_gradients ? nap.seconds : nap.flops);
    TALLY_TRY(tally_settings_set(
        request, takes_gradients ? "trainer.nap" : "trainer.nap_flops", value));
    TALLY_TRY(tally_settings_set(request, "trainer.flops", "1e18"));
    return plan_resolve(request);
}

const char *strategies_nap_failure(strategies_nap nap, bool is_set,
                                   const tally_run *run)
{
    const bool has_speed =
        run->trainer && tally_options_find(&run->trainer->about, "nap_flops");

    if (has_speed ? admm_is_late(run) : !(nap.seconds > 0))
        return "a step takes longer here";
    return is_set ? NULL : "its trainer cannot sleep";
}
