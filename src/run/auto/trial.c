/* trial.c — times a few training steps and the work of an exchange, without a network.
 *
 * The steps are those of a second run, with its own model, weights and optimizer, so nothing of
 * them reaches the result.  It only borrows the data.  All replicas take them at the same time,
 * as they will in training. */

#include "run/auto/trial.h"

#include "base/allocation.h"
#include "base/option.h"
#include "base/scalar.h"
#include "comm/comm.h"
#include "comm/transport/virtual/pool.h"
#include "data/holdout.h"
#include "parallel/exchange/exchange.h"
#include "run/config/config.h"
#include "run/config/names.h"
#include "run/health/binding.h"

#include <math.h>
#include <stdio.h>
#include <stdlib.h>

/* A hundredth of the run's steps, within these bounds.  The first one is not timed. */
enum { MIN_STEPS = 2, MAX_STEPS = 6 };

typedef struct trial {
    tally_run run; /* first: after_step gets its address */
    const tally_run *real;
    const trial_ops *ops;
    trial_result *result;
    uint64_t taken, wanted;
    double first_seconds;
} trial;

/* ---- steps ---- */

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
    TALLY_TRY(tally_holdout_parse(real->options->holdout, &size));
    if (isnan(size)) size = tally_holdout_default(&real->source);
    snprintf(count, sizeof count, "%llu",
             (unsigned long long)tally_holdout_count(size, real->source.train_count));
    TALLY_TRY(tally_run_set(&t->run, "validate", count));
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
    t->result->step_seconds =
        t->taken == 1 ? seconds : (seconds - t->first_seconds) / (double)(t->taken - 1);
    return t->taken < t->wanted ? TALLY_OK : TALLY_FAIL(STOPPED, "the trial has ended");
}

cost_sizes trial_sizes_of(const tally_objective *f)
{
    const char *rank =
        tally_options_find(&tally_exchange_powersgd.about, "rank")->initial;

    return cost_sizes_of(f, strtoul(rank, NULL, 10));
}

static void describe(trial *t)
{
    const tally_run *run = &t->run;
    const tally_config *o = run->options;
    const uint64_t replicas = (uint64_t)t->real->workers;
    trial_result *r = t->result;

    r->steps = o->steps || !o->accumulate
                   ? run->steps
                   : o->epochs * tally_divide_up(run->steps_per_epoch, replicas);
    r->sizes = trial_sizes_of(run->f);
    t->wanted = tally_min(tally_max(r->steps / 100, MIN_STEPS), MAX_STEPS);
}

static tally_status train_replica(tally_comm *c, void *context)
{
    trial *t = context;
    tally_status status = tally_agree(c, configure(t));

    if (!status) status = t->ops->open(&t->run, c, &t->real->source);
    if (!status) {
        describe(t);
        t->run.after_step = after_step;
        status = t->run.trainer->train(&t->run);
    }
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

tally_status trial_take_steps(const tally_run *run, const trial_ops *ops,
                              trial_result *result)
{
    const pool_placement placement = tally_pool_placement(run->comm);
    trial t = {.real = run, .ops = ops, .result = result};

    *result = (trial_result){0};
    TALLY_TRY(on_own_replica(&t));
    /* The virtual ranks of a process take turns, and replicas share a full batch. */
    if (run->options->pipeline == 1)
        result->step_seconds *= (double)tally_divide_up(
            placement.ranks, tally_max(placement.concurrent, 1));
    if (!run->options->accumulate) result->step_seconds /= run->workers;
    return TALLY_OK;
}

/* ---- the work of an exchange ---- */

/* It is timed on a square matrix, which takes a millisecond whatever the model. */
enum { SIDE = 256, VALUES = SIDE * SIDE, REPEATS = 3 };

typedef struct exchange_trial {
    const char *exchange, *codec;
    double *seconds;
} exchange_trial;

static void fill(tally_real *v)
{
    uint32_t state = 1;

    for (size_t i = 0; i < VALUES; i++) {
        state = state * 1664525U + 1013904223U;
        v[i] = (tally_real)((double)state / UINT32_MAX - 0.5);
    }
}

static tally_status time_repeats(tally_exchange *x, double *seconds)
{
    TALLY_SCOPED tally_real *v = tally_allocate(VALUES, sizeof *v);

    if (!v) return TALLY_FAIL(MEMORY, "no memory for %d values", VALUES);
    *seconds = (double)INFINITY;
    for (uint64_t i = 0; i < REPEATS; i++) {
        fill(v);
        const double begin = tally_now(x->comm);

        TALLY_TRY(tally_exchange_all(x, i, v));
        *seconds = fmin(*seconds, (tally_now(x->comm) - begin) / VALUES);
    }
    return TALLY_OK;
}

static tally_status time_exchange(tally_comm *c, void *context)
{
    static const size_t shape[] = {SIDE, SIDE};
    static const tally_span all = {0, VALUES};
    const exchange_trial *t = context;
    tally_exchange x = {.codec = t->codec};
    tally_layout layout = {0};
    tally_status status = tally_layout_add(&layout, "w", TALLY_WEIGHT, 2, shape);

    if (!status) status = tally_exchange_open(&x, t->exchange, c, &layout, &all, 1, 1);
    if (!status) status = time_repeats(&x, t->seconds);
    tally_exchange_close(&x);
    tally_layout_close(&layout);
    return status;
}

tally_status trial_time_exchange(const char *exchange, const char *codec,
                                 double *seconds)
{
    return tally_launch_alone(time_exchange,
                              &(exchange_trial){exchange, codec, seconds});
}
