/* trial.c — times a few gradients or steps of a run, without a network.
 *
 * The steps are those of a second run, with its own model, weights and optimizer, so nothing of
 * them reaches the result.  It only borrows the data.  All replicas take them at the same time,
 * as they will in training. */

#include "run/auto/trial.h"

#include "base/allocation.h"
#include "base/scalar.h"
#include "comm/comm.h"
#include "comm/transport/sim/sim.h"
#include "comm/transport/virtual/pool.h"
#include "data/holdout.h"
#include "run/config/config.h"
#include "run/data/order.h"
#include "run/health/binding.h"
#include "run/internals.h"
#include "run/setup/reference.h"
#include "run/setup/transfer.h"
#include "train/trainer.h"

#include <math.h>
#include <stdio.h>

/* A hundredth of the run's steps, within these bounds.  The first one is not timed. */
enum { MIN_STEPS = 2, MAX_STEPS = 6 };

static const double ample_seconds = 10; /* of steps, after which no more are taken */
static const double trial_share = 0.01; /* of the samples that a rank trains on */

typedef struct trial {
    tally_run run; /* first: after_step gets its address */
    const tally_run *real;
    const trial_ops *ops;
    workload *result;
    uint64_t taken, wanted;
    double first_seconds, step_seconds;
} trial;

bool trial_times_gradients(const tally_run *run)
{
    if (run_internals_of(run)->is_described) return run->options->pipeline == 1;
    return run->options->pipeline == 1 && run->f->source && !run->rule.ops->asks &&
           !run->estimator.ops->gradient && !run_pairs_of(run) &&
           tally_config_is_default("task", run->options->task);
}

static bool measure_gradients(const tally_run *run, workload *w)
{
    const double samples = trial_share * (double)(run->steps * run->sampler.batch);

    return trial_times_gradients(run) &&
           (!run_internals_of(run)->is_described ||
            tally_config_is_default("estimator", run->options->estimator)) &&
           !workload_measure(run, samples, workload_rates(run), w);
}

/* A rank has only one stage, so the whole network is timed beside it: built if it is small, and
 * otherwise described. */
static bool measure_stages(const tally_run *run, workload *w)
{
    enum { MAX_BYTES = 128 << 20 };

    static const net_split all = {.stages = 1};
    SCOPED_OBJECTIVE net = {0};
    run_internals in = *run_internals_of(run);
    tally_config o = *run->options;
    tally_run whole = *run;

    o.pipeline = 1;
    in.pipeline = NULL;
    whole.options = &o;
    whole.internals = &in;
    whole.learner = &in.learner;
    whole.f = &net;
    if (run_will_cache_features(&whole) ||
        run_task_describe(&o, &run->source, all, &net) ||
        tally_loader_open(tally_net_loader(&net), &run->source, 1))
        return false;
    const double bytes = net.ops->cost(&net, (tally_samples){.count = o.batch}).bytes +
                         in.facts.model.weights * sizeof(tally_real);

    in.is_described |= sim_counts_flops(run->comm) || bytes > MAX_BYTES;
    if (in.is_described) return measure_gradients(&whole, w);
    TALLY_SCOPED tally_real *zeros = whole.w =
        tally_allocate(net.layout.length, sizeof *zeros);

    tally_objective_close(&net);
    return zeros && !run_task_open_network(&o, &run->source, all, &net) &&
           measure_gradients(&whole, w);
}

bool trial_measure_network(const tally_run *run, workload *w)
{
    const bool is_known =
        run->options->pipeline > 1 ? measure_stages(run, w) : measure_gradients(run, w);

    tally_error_clear();
    return is_known;
}

/* The others concern files, several replicas or the time between steps. */
static bool is_copied(const char *name)
{
    return !tally_config_field_is_of(
        name, "out trace start ranks guard attack shards "
              "probe early_stop validate zero balance batch_shares");
}

/* The validation set is given as a count, because a fraction would reorder the data. */
static tally_status configure(trial *t)
{
    const tally_run *real = t->real;
    json_auto_t *options = tally_config_json(real->options);
    char count[24];
    double size;

    if (!options) return TALLY_FAIL(MEMORY, "no memory for the options");
    TALLY_TRY(tally_config_take(&t->run, options, is_copied));
    if (run_follows_blocks(real)) TALLY_TRY(tally_run_set(&t->run, "shards", "blocks"));
    if (tally_trainer_has(real->trainer, TALLY_HAS_CONSISTENCY))
        TALLY_TRY(tally_run_set(&t->run, "trainer.servers", "1"));
    TALLY_TRY(tally_holdout_parse(real->options->holdout, &size));
    if (isnan(size)) size = tally_holdout_default(&real->source);
    snprintf(count, sizeof count, "%llu",
             (unsigned long long)tally_holdout_count(size, real->source.train_count));
    TALLY_TRY(tally_run_set(&t->run, "validate", count));
    if (sim_counts_flops(real->comm)) return TALLY_OK; /* the same on any machine */
    snprintf(count, sizeof count, "%zu", tally_run_threads(real));
    return tally_run_set(&t->run, "threads", count);
}

static tally_status after_step(tally_run *run, const tally_score *score, double rate,
                               bool stop)
{
    trial *t = (trial *)run;
    const double seconds = run->spent.steps;

    (void)score, (void)rate, (void)stop;
    if (++t->taken == 1) t->first_seconds = seconds;
    t->step_seconds =
        t->taken == 1 ? seconds : (seconds - t->first_seconds) / (double)(t->taken - 1);
    /* The stages of a pipeline would have to agree on the time. */
    if (run->comm->size == 1 && seconds > ample_seconds) t->wanted = t->taken;
    return t->taken < t->wanted ? TALLY_OK : TALLY_FAIL(STOPPED, "the trial has ended");
}

static tally_status measure(trial *t)
{
    tally_run *run = &t->run;
    const tally_config *o = run->options;
    const uint64_t batch = o->batch * tally_max(o->accumulate, 1);
    const uint64_t steps = o->steps || !o->accumulate
                               ? run->steps
                               : run->steps / (uint64_t)t->real->workers;

    if (trial_times_gradients(run))
        return workload_measure(run, trial_share * (double)(steps * batch),
                                workload_rates(run), t->result);
    t->wanted = tally_min(tally_max(steps / 100, MIN_STEPS), MAX_STEPS);
    run->after_step = after_step;
    const tally_status status = run->trainer->train(run);

    if (t->taken) *t->result = workload_of_steps(run, t->step_seconds);
    return status;
}

static tally_status train_replica(tally_comm *c, void *context)
{
    trial *t = context;
    tally_status status = tally_agree(c, configure(t));

    t->run.comm = c;
    t->run.source = t->real->source;
    if (!status) status = t->ops->open(&t->run);
    if (!status) {
        run_confine_order(&t->run, t->real);
        status = measure(t);
        workload_count_evaluations(t->result, &t->run, t->real->options);
    }
    t->run.source = (tally_source){0};
    t->ops->close(&t->run);
    /* Stages that have not agreed on a failure cannot go on together. */
    if (status && status != TALLY_STOPPED && c->size > 1 && !tally_error_agreed())
        return status;
    tally_error_clear();
    return TALLY_OK;
}

/* Splitting a communicator takes round trips, so it is done only for the stages of a pipeline
 * and for the clock of simulated ranks. */
static tally_status on_own_replica(trial *t)
{
    tally_comm *all = t->real->comm, *replica;

    if (t->real->options->pipeline == 1 && !all->ops->spend)
        return tally_launch_alone(train_replica, t);
    TALLY_TRY(tally_comm_split(all, all->rank % t->real->workers, all->rank, &replica));
    tally_status status = train_replica(replica, t);

    tally_comm_close(replica);
    return status;
}

tally_status trial_measure(const tally_run *run, const trial_ops *ops, workload *result)
{
    const pool_placement placement = tally_pool_placement(run->comm);
    trial t = {.real = run, .ops = ops, .result = result};

    *result = (workload){0};
    TALLY_TRY(on_own_replica(&t));
    /* The virtual ranks of a process take turns. */
    if (run->options->pipeline == 1)
        workload_scale(result,
                       (double)tally_divide_up(placement.ranks,
                                               tally_max(placement.concurrent, 1)));
    return TALLY_OK;
}
