/* task.c — connects a run's task to its data and its metrics. */

#include "run/training/task.h"

#include "base/declaration.h"
#include "data/pairs.h"
#include "parallel/attack/attack.h"
#include "run/internals.h"
#include "run/setup/stages.h"
#include "train/trainer.h"

#include <string.h>

static tally_status write_metric(void *context, const char *name, double value)
{
    tally_run *run = context;

    return run->metric(run, name, value);
}

/* Under a batch schedule, one gradient stands for several steps. */
static bool is_logged(const void *context, uint64_t step)
{
    const tally_run *run = context;

    return tally_trainer_shows(run,
                               step + (run->sampler.joined ? run->sampler.joined : 1));
}

static tally_status log_step(void *context, const step_event *event)
{
    const training_task_ops *ops = ((const run_task *)context)->ops;
    tally_run *run = event->run;

    if (!tally_trainer_shows(run, run->step)) return TALLY_OK;
    if (ops->logs_weights && run->snapshot) TALLY_TRY(run->snapshot(run));
    return ops->log_step(&run->net, ops->logs_weights ? run->w : NULL,
                         (metric_writer){write_metric, run});
}

/* A regression target has no cross entropy. */
static const char *loss_of(const tally_config *o, const tally_source *source)
{
    return source->classes == 1 && tally_config_is_default("loss", o->loss) ? "squared"
                                                                            : o->loss;
}

static tally_status check_loss(const tally_config *o, const tally_source *source)
{
    const char *loss = loss_of(o, source);

    if (tally_source_has_pairs(source) &&
        !tally_spec_provides(&tally_loss_family, loss, "pair_loss"))
        return TALLY_FAIL(
            OPTION,
            "the data has preference pairs, with \"chosen\" and \"rejected\"; add "
            "--loss dpo, or learn only the chosen answers with --data.columns "
            "completion=chosen, or messages=chosen if those are whole chats");
    if (source->classes != 1 ||
        !tally_spec_provides(&tally_loss_family, loss, "log_likelihood"))
        return TALLY_OK;
    return TALLY_FAIL(
        OPTION,
        "--loss %.*s needs classes, but the data has a regression target; "
        "use --loss mse",
        (int)strcspn(loss, ":"), loss);
}

/* The terms that decide the network. */
static task_terms network_terms(const tally_config *o, const tally_source *source,
                                const net_split *split)
{
    return (task_terms){.model = o->model,
                        .loss = loss_of(o, source),
                        .precision = o->compute,
                        .recompute = o->recompute,
                        .adapter = o->adapter,
                        .freeze = o->freeze,
                        .batch = (size_t)o->batch,
                        .split = split,
                        .seed = o->seed,
                        .source = source};
}

tally_status run_task_open_network(const tally_config *o, const tally_source *source,
                                   net_split split, tally_objective *f)
{
    const task_terms terms = network_terms(o, source, &split);

    TALLY_TRY(check_loss(o, source));
    return tally_task_supervised.open(f, NULL, &terms);
}

tally_status run_task_describe(const tally_config *o, const tally_source *source,
                               net_split split, tally_objective *f)
{
    split.describes = true;
    return run_task_open_network(o, source, split, f);
}

/* Probes measure only the trained weights, so they need the network of training. */
static bool probes_frozen_model(const tally_config *o)
{
    return strcmp(o->probe, "none") != 0 && o->freeze && strcmp(o->freeze, "none") != 0;
}

tally_status run_task_open(run_task *t, tally_run *run)
{
    const tally_config *o = run->options;
    const pipeline_schedule schedule =
        run_stage_schedule(o, &run->source, run->comm->nodes);
    const net_split split = run_stage_split(&schedule, run_stage_of(run));
    task_terms terms =
        network_terms(o, tally_attack_source(&run->attack, &run->source), &split);
    const tally_about *about;

    TALLY_TRY(check_loss(o, &run->source));
    if (run->attack.ops && run->attack.ops->flips_labels && run->source.classes == 1)
        return TALLY_FAIL(
            OPTION,
            "--attack %s flips classes, but the target is a number; remove --attack",
            run->attack.ops->about.name);
    terms.is_inference = run->like && !probes_frozen_model(o);
    terms.batch = run_micro_batch(run);
    terms.sampler = &run->sampler;
    terms.workers = run->workers;
    terms.worker = o->pipeline > 1 ? run_replica_of(run)
                                   : run->comm->rank - (run->comm->size - run->workers);
    terms.is_logged = is_logged;
    terms.context = run;
    TALLY_TRY(tally_family_open(&tally_task_family, o->task, &about, &t->options));
    t->ops = (const training_task_ops *)about;
    t->hook = (step_hook){.call = log_step, .context = t};
    if (t->ops->log_step) run_hooks_add(run, &t->hook);
    return t->ops->open(&run->net, t->options, &terms);
}

void run_task_close(run_task *t)
{
    if (t->ops) tally_options_close(&t->ops->about, t->options);
}

tally_status run_task_prepare(const run_task *t, tally_run *run)
{
    return t->ops && t->ops->prepare ? t->ops->prepare(&run->net) : TALLY_OK;
}

void run_task_begin_test(const run_task *t, tally_run *run)
{
    if (t->ops && t->ops->begin_test) t->ops->begin_test(&run->net);
}

tally_status run_task_log_test(const run_task *t, tally_run *run)
{
    if (!t->ops || !t->ops->log_test) return TALLY_OK;
    return t->ops->log_test(&run->net, run->crew, (metric_writer){write_metric, run});
}
