/* dist_optimizer.c — the public calls of tally/dist_optimizer.h, except those for its state. */

#include "api/dist_optimizer/dist_optimizer.h"

#include "api/sync.h"
#include "base/declaration.h"
#include "comm/collective/butterfly/merge.h"
#include "comm/comm.h"
#include "comm/monitor/survey.h"
#include "comm/monitor/watch.h"
#include "comm/progress_on_demand.h"
#include "comm/tags.h"
#include "parallel/exchange/powersgd.h"
#include "plan/plan.h"
#include "plan/request/names.h"
#include "plan/request/settings.h"
#include "run/auto/auto.h"
#include "run/health/replicas.h"
#include "run/internals.h"
#include "train/common/observer.h"
#include "train/trainer.h"

#include <inttypes.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* The lengths of the runs, which end earlier.  A server has one bit for each update. */
static const uint64_t most_steps = UINT64_C(1) << 50, most_updates = UINT64_C(1) << 30;

static tally_status copy_initial(tally_objective *f, uint64_t seed, tally_real *w)
{
    const tally_dist_optimizer *o = f->inner;

    (void)seed;
    memcpy(w, o->initial, dist_vector_bytes(o));
    return TALLY_OK;
}

static tally_status train(void *run)
{
    return tally_run_train(run);
}

tally_status tally_dist_optimizer_new(tally_dist_optimizer **o)
{
    tally_dist_optimizer *made = *o = calloc(1, sizeof **o);

    if (!made) return TALLY_FAIL(MEMORY, "no memory for a distributed optimizer");
    made->ops =
        (tally_objective_ops){.name = run_program_objective, .init = copy_initial};
    made->objective = (tally_objective){.ops = &made->ops, .inner = made};
    made->run.objective = &made->objective;
    made->trainer = (coroutine){.body = train, .context = &made->run};
    return TALLY_OK;
}

/* ---- before open ---- */

static tally_status check_not_open(const tally_dist_optimizer *o)
{
    return o->comm ? TALLY_FAIL(OPTION, "the optimizer has been opened already")
                   : TALLY_OK;
}

tally_status tally_dist_optimizer_set(tally_dist_optimizer *o, const char *name,
                                      const char *value)
{
    static const char options[] =
        "strategy trainer consistency rule mix outer groups "
        "exchange codec aggregate bucket seed patience timeout "
        "out log_every trace trace_spans";
    char buffer[TALLY_LABEL_MOST];
    const char *field = tally_config_field(name, buffer), *nearest = NULL;

    TALLY_TRY(check_not_open(o));
    if (!tally_config_field_is_of(field, options) && tally_config_knows(name, &nearest))
        return TALLY_FAIL(
            OPTION,
            "a program with its own loop cannot set %s; it can set "
            "strategy, trainer, consistency, optimizer, mix, outer, groups, "
            "exchange, compression, aggregate, bucket, seed, stall_timeout, timeout, "
            "output, log_every, trace and trace_spans",
            name);
    return tally_settings_set(&o->request, name, value);
}

tally_status tally_dist_optimizer_derive(tally_dist_optimizer *o, uint64_t steps,
                                         const char *name, const char **value)
{
    char buffer[TALLY_LABEL_MOST];
    const tally_option *option =
        tally_settings_option(tally_config_field(name, buffer));

    TALLY_TRY(check_not_open(o));
    if (!option) return TALLY_FAIL(OPTION, "there is no option %s", name);
    TALLY_TRY(dist_resolve_options(o));
    if (steps) TALLY_TRY(plan_rounds(o->run.config, steps));
    *value = o->value;
    return tally_option_print(option, o->run.options, o->value, sizeof o->value);
}

tally_status tally_dist_optimizer_get(tally_dist_optimizer *o, const char *name,
                                      const char **value)
{
    return tally_dist_optimizer_derive(o, 0, name, value);
}

void tally_dist_optimizer_costs(tally_dist_optimizer *o, double gpu_pass,
                                double gpu_copy, tally_method_timer *timer,
                                void *context)
{
    o->costs = (program_costs){.timer = timer, .context = context};
    if (gpu_pass > 0 && gpu_copy > 0) o->costs.gpu = rates_of_gpu(gpu_pass, gpu_copy);
}

tally_status tally_dist_optimizer_recommend(tally_dist_optimizer *o, tally_comm *comm,
                                            double step_seconds, uint64_t steps,
                                            const char **flags, const char **reason)
{
    TALLY_TRY(check_not_open(o));
    TALLY_TRY(tally_agree(
        comm,
        step_seconds > 0 && isfinite(step_seconds) && steps > 0
            ? dist_resolve_options(o)
            : TALLY_FAIL(
                  OPTION,
                  "the time of a step and the number of steps must be positive")));
    *flags = o->recommendation.flags;
    *reason = o->recommendation.reason;
    return auto_recommend(&o->run, comm, step_seconds, steps, o->costs,
                          &o->recommendation);
}

tally_status tally_dist_optimizer_compare(tally_dist_optimizer *o, tally_comm *comm,
                                          const tally_real *w, double tolerance,
                                          uint64_t step, const char *notes)
{
    const replica r = {comm, &o->objective.layout, w, step, tolerance};
    const uint64_t tensors = tally_layout_hash(r.layout);
    uint64_t least[2] = {tensors, ~tensors};

    TALLY_TRY(tally_merge_min_pair(comm, least));
    return least[0] == ~least[1] ? replicas_check_program(&r, notes) : TALLY_OK;
}

tally_status tally_dist_optimizer_add(tally_dist_optimizer *o, const char *name,
                                      tally_tensor_kind kind, size_t dimensions,
                                      const size_t *shape)
{
    TALLY_TRY(check_not_open(o));
    return tally_layout_add(&o->objective.layout, name, kind, dimensions, shape);
}

void tally_dist_optimizer_watch(tally_dist_optimizer *o,
                                void (*report)(void *context, const char *message),
                                void *context)
{
    o->run.observer =
        (tally_observer){.warned = report, .stalled = report, .context = context};
}

/* ---- open ---- */

static tally_status choose_driver(tally_dist_optimizer *o, const dist_driver **driver)
{
    tally_run *run = &o->run;
    char steps[24];

    if (o->objective.layout.length == 0)
        return TALLY_FAIL(OPTION,
                          "there is nothing to optimize: no tensor was declared");
    TALLY_TRY(dist_resolve_options(o));
    const char *trainer = run->options->trainer;
    bool serves = tally_trainer_spec_has(trainer, TALLY_HAS_CONSISTENCY);

    TALLY_TRY(
        sync_refuse_admm(trainer, TALLY_UNSUPPORTED,
                         "allreduce, vote, powersgd, async, diloco or sparseloco"));
    if (!serves && !tally_spec_provides(&tally_trainer_family, trainer, "synchronous"))
        return TALLY_FAIL(UNSUPPORTED,
                          "trainer %s is not available to a program with its own loop: "
                          "use lockstep or server",
                          trainer);
    *driver = serves ? &dist_asynchronous : &dist_synchronous;
    snprintf(steps, sizeof steps, "%" PRIu64,
             serves ? most_updates / (uint64_t)o->comm->size : most_steps);
    TALLY_TRY(tally_run_set(run, "steps", steps));
    return serves ? tally_progress_ensure(o->comm) : TALLY_OK;
}

static tally_status check_same_tensors(tally_dist_optimizer *o)
{
    uint64_t mine = tally_layout_hash(&o->objective.layout), first = mine;

    TALLY_TRY(comm_broadcast(o->comm, 0, &first, sizeof first));
    return tally_agree(o->comm, mine == first
                                    ? TALLY_OK
                                    : TALLY_FAIL(MISMATCH, "the tensors differ from "
                                                           "those of rank 0"));
}

tally_status tally_dist_optimizer_open(tally_dist_optimizer *o, tally_comm *comm,
                                       tally_real *w)
{
    const dist_driver *driver = &dist_synchronous;

    TALLY_TRY(check_not_open(o));
    o->comm = comm;
    o->initial = w;
    TALLY_TRY(tally_agree(comm, choose_driver(o, &driver)));
    TALLY_TRY(check_same_tensors(o));
    /* On a slow link, comparing hashes first saves the time of sending a model that all ranks have. */
    TALLY_TRY(replicas_check_program(
        &(replica){comm, &o->objective.layout, w, 0, (double)INFINITY, w}, ""));
    TALLY_TRY(tally_agree(comm, tally_gather_open(&o->arrivals, comm, TALLY_CONTROL,
                                                  ARRIVALS_NUMBER, sizeof(uint64_t))));
    o->arrivals.task.what = TALLY_FAREWELL;
    /* The job that owns the watchdog may be in the middle of a step. */
    if (comm->watch) TALLY_TRY(tally_comm_split(comm, 0, comm->rank, &o->split));
    TALLY_TRY(tally_run_open(&o->run, o->split ? o->split : comm));
    const char *uncompressed = powersgd_warning(&o->run.exchange);

    if (uncompressed) run_warn(&o->run, "%s", uncompressed);
    TALLY_TRY(driver->open(o));
    o->driver = driver;
    return TALLY_OK;
}

/* ---- steps and the end ---- */

static tally_status check_running(tally_dist_optimizer *o)
{
    if (!o->driver) return TALLY_FAIL(OPTION, "the optimizer is not open");
    if (o->finishing) return TALLY_FAIL(OPTION, "the optimizer has finished");
    return o->trainer.ended ? coroutine_resume(&o->trainer) : dist_gpu_check(o);
}

static tally_status begin_step(tally_dist_optimizer *o, double lr, const tally_real *g)
{
    TALLY_TRY(check_running(o));
    if (!(lr >= 0) || isinf(lr))
        return TALLY_FAIL(OPTION,
                          "the learning rate must be finite and not negative, "
                          "but is %g",
                          lr);
    o->g = g;
    o->lr = lr;
    o->run.mix.terms.steps = o->run.steps; /* a merge has changed it */
    return TALLY_OK;
}

tally_status tally_dist_optimizer_step(tally_dist_optimizer *o, double lr,
                                       const tally_real *g, tally_real *w)
{
    TALLY_TRY(begin_step(o, lr, g));
    if (!w && (g || !tally_dist_optimizer_is_local(o)))
        return TALLY_FAIL(OPTION, "this step needs the weights, but w is NULL");
    if (w) TALLY_TRY(dist_gpu_fetch(o));
    return o->driver->step(o, w);
}

tally_status tally_dist_optimizer_step_cuda(tally_dist_optimizer *o, double lr,
                                            const tally_real *g, tally_real *w,
                                            void *stream)
{
    TALLY_TRY(begin_step(o, lr, g));
    return dist_step_on_gpu(o, w, stream);
}

tally_status tally_dist_optimizer_merge(tally_dist_optimizer *o, tally_real *w)
{
    tally_mix *mix = &o->run.mix;

    TALLY_TRY(check_running(o));
    if (o->driver != &dist_synchronous ||
        !tally_provides(&mix->ops->about, NULL, "averaged_rounds"))
        return TALLY_FAIL(UNSUPPORTED,
                          "only the rounds of mix outer or streaming can be merged");
    TALLY_TRY(dist_gpu_fetch(o));
    o->g = NULL;
    o->lr = 0;
    mix->terms.steps = o->run.step + 1;
    return o->driver->step(o, w);
}

tally_status tally_dist_optimizer_finish(tally_dist_optimizer *o, tally_real *w)
{
    TALLY_TRY(check_running(o));
    TALLY_TRY(dist_gpu_fetch(o));
    o->finishing = true;
    o->g = NULL;
    o->lr = 0;
    uint64_t steps = o->driver == &dist_synchronous ? o->run.step : o->pushes;
    TALLY_TRY(tally_gather_start(&o->arrivals, &steps));
    return o->driver->finish(o, w);
}

void tally_dist_optimizer_close(tally_dist_optimizer *o)
{
    if (!o) return;
    const bool has_failed_alone =
        (o->gpu.failure || (o->trainer.status && !o->trainer.error.agreed)) &&
        o->comm->size > 1;

    coroutine_close(&o->trainer);
    if (o->arrivals.task.comm) tally_gather_close(&o->arrivals);
    bool shares_watch = o->split && o->run.watched;

    if (shares_watch) o->run.watched = false;
    tally_run_close(&o->run);
    dist_gpu_close(&o->gpu);
    if (has_failed_alone)
        o->comm->ragged = true; /* the others may wait for this rank */
    if (shares_watch) tally_watch_close(o->comm); /* which may be its last user */
    if (o->split) o->split->watch = NULL;
    tally_comm_close(o->split);
    tally_settings_close(&o->request);
    tally_state_close(&o->updates);
    zero_mask_close(&o->zeros);
    tally_objective_close(&o->objective);
    free(o);
}
