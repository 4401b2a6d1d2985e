/* run.c — builds a run from its options, checks that all ranks build the same, closes
 * it.
 *
 * Order: the data, what a rank can do alone (model, penalty, rule, schedule, clip, plan),
 * then one agreement, then what needs the others (exchange, run folder, checkpoint). */

#include "tally/tally.h"

#include "base/memory.h"
#include "base/status.h"
#include "comm/comm.h"
#include "comm/monitor/watch.h"
#include "kernels/gemm/gemm.h"
#include "kernels/machine/isa.h"
#include "optim/penalty/penalty.h"
#include "parallel/buckets/plan.h"
#include "parallel/partition/shards.h"
#include "run/accounting.h"
#include "run/checkpoint/folder.h"
#include "run/checkpoint/manifest.h"
#include "run/checkpoint/policy.h"
#include "run/checkpoint/rollback.h"
#include "run/checkpoint/saved_schema.h"
#include "run/config/config.h"
#include "run/config/unused.h"
#include "run/config/validation.h"
#include "run/dataset.h"
#include "run/footprint.h"
#include "run/health/binding.h"
#include "run/health/identity.h"
#include "run/health/stall.h"
#include "run/health/warnings.h"
#include "run/internals.h"
#include "run/metrics/metrics.h"
#include "run/metrics/probes.h"
#include "run/metrics/timeline.h"
#include "run/objective.h"
#include "run/training/observe.h"
#include "run/weights/import.h"
#include "train/learner/byzantine.h"
#include "train/local/mix.h"
#include "train/task/adversarial/adversary.h"
#include "train/trainer.h"

#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static const tally_slot slots[] = {
    {"loss_sum",     TALLY_SHARED, TALLY_ONCE},
    {"count",        TALLY_SHARED, TALLY_ONCE},
    {"step_samples", TALLY_SHARED, TALLY_ONCE},
    {"validate",     TALLY_SHARED, TALLY_ONCE},
    TALLY_END
};

enum { START_PATIENCE = 12 }; /* times --patience: one rank may read slowly */

/* Seconds: while a run is set up, ranks come from reading as they can. */
static const double set_up_patience = 5;

static const uint64_t steps_most = (uint64_t)1 << 63;

static bool has(const tally_run *run, tally_trait trait)
{
    return run->trainer && tally_trainer_has(run->trainer, trait);
}

/* ---- what a rank does alone ---- */

static tally_status count_steps(tally_run *run)
{
    const tally_config *o = run->options;

    if (run->f->source)
        run->steps_per_epoch = tally_sampler_steps(&run->sampler);
    else if (!run->steps_per_epoch) /* the trainer may have said */
        run->steps_per_epoch = o->steps;
    if (!o->steps && run->steps_per_epoch > steps_most / o->epochs)
        return TALLY_FAIL(
            OPTION, "epochs=%llu of %llu steps each are more than 2^63: ask for fewer",
            (unsigned long long)o->epochs, (unsigned long long)run->steps_per_epoch);
    run->steps = o->steps ? o->steps : o->epochs * run->steps_per_epoch;
    if (run->steps == 0)
        return TALLY_FAIL(OPTION,
                          "an objective without data needs steps, such as steps=100");
    if (run->steps_per_epoch == 0) run->steps_per_epoch = run->steps;
    return TALLY_OK;
}

static tally_status open_plan(tally_run *run)
{
    const tally_config *o = run->options;
    const tally_about *outer;
    char name[64];
    bool whole;

    snprintf(name, sizeof name, "%.*s", (int)strcspn(o->outer, ":"), o->outer);
    TALLY_TRY(tally_family_find(&tally_rule_family, name, &outer));
    TALLY_TRY(tally_exchange_is_whole(o->exchange, o->aggregate, &whole));
    whole |=
        run->rule.ops->whole || ((const tally_rule_ops *)(const void *)outer)->whole;
    return tally_plan(&run->f->layout, whole ? 0 : o->bucket * 1024, &run->plan,
                      &run->plan_count);
}

/* The run scales the rate, not the schedule: only the run knows the global batch, and
 * any schedule may follow. */
static tally_status open_schedule(tally_run *run)
{
    const tally_config *o = run->options;
    tally_scaling scaling = (tally_scaling)o->rate_scaling;
    uint64_t batch = run->sampler.batch * (uint64_t)run->workers;
    double rate = o->rate * tally_scaling_factor(scaling, batch, o->rate_reference);

    if (scaling != TALLY_SCALING_NONE && !run->f->source)
        return TALLY_FAIL(
            OPTION,
            "--rate-scaling needs data: an objective without data has no batch size");
    TALLY_TRY(
        tally_schedule_open(&run->schedule, o->schedule, rate, o->warmup, run->steps));
    if (scaling != TALLY_SCALING_NONE) run->schedule.start = o->rate;
    return tally_schedule_open(&run->growth, o->batch_schedule, 1, 0, run->steps);
}

static tally_status open_trainer(tally_run *run)
{
    const tally_config *o = run->options;
    const tally_about *trainer;

    TALLY_TRY(tally_family_open(&tally_trainer_family, o->trainer, &trainer,
                                &run->trainer_options));
    run->trainer = (const tally_trainer_ops *)(const void *)trainer;
    TALLY_TRY(tally_family_open(&tally_consistency_family, o->consistency,
                                &run->consistency, &run->consistency_options));
    run_internals_of(run)->stall.collective = !has(run, TALLY_LOSES_RANKS);
    run->workers = run->holders = run->comm->size;
    return run->trainer->roles ? run->trainer->roles(run) : TALLY_OK;
}

/* Its parts are the run's own.  The attack comes first: it may twist the data. */
static tally_status begin_learner(tally_run *run)
{
    run->learner->rule = &run->rule;
    run->learner->clip = &run->clip;
    return tally_attack_open(&run->attack, run->options->attack, run->comm);
}

static tally_status open_learner(tally_run *run)
{
    const tally_config *o = run->options;

    TALLY_TRY(tally_prox_open(&run->prox, o->prox));
    run->learner->prox = &run->prox;
    byzantine_wrap(run->learner, &run->attack);
    TALLY_TRY(tally_learner_open(run->learner, run->f, o->rule, o->clip, o->seed));
    run->w = run->learner->w;
    return TALLY_OK;
}

static tally_status read_start(tally_run *run)
{
    tally_checkpoint what = {.layout = &run->f->layout,
                             .w = run->w,
                             .kept = &run->f->kept,
                             .buffers = run->f->buffers};
    char why[512];

    TALLY_TRY(
        tally_weights_read(run->options->start, &run->net, &what, why, sizeof why));
    if (why[0]) tally_policy_warn(run, "the first weights", why);
    return TALLY_OK;
}

/* What comes before the data. */
static tally_status open_first(tally_run *run, tally_saved_schema *earlier)
{
    TALLY_TRY(tally_isa_check());
    TALLY_TRY(begin_learner(run));
    TALLY_TRY(open_trainer(run));
    TALLY_TRY(tally_config_check(run, run->comm->size));
    TALLY_TRY(tally_config_check_comm(run->options, run->comm));
    if (!run->objective) TALLY_TRY(tally_config_fit(run));
    return tally_saved_schema_find(earlier, run);
}

static tally_status open_alone(tally_run *run, const tally_saved_schema *earlier)
{
    const tally_config *o = run->options;

    TALLY_TRY(tally_run_minimise(run, earlier));
    TALLY_TRY(count_steps(run));
    TALLY_TRY(tally_footprint_check(run));
    TALLY_TRY(open_learner(run));
    TALLY_TRY(open_schedule(run));
    TALLY_TRY(open_plan(run));
    TALLY_TRY(tally_state_open(&run->state, slots, &run->f->layout));
    if (o->start && !run->resume) TALLY_TRY(read_start(run));
    TALLY_TRY(tally_rule_start(&run->rule, run->w));
    TALLY_TRY(tally_footprint_share(run));
    TALLY_TRY(tally_probes_open(run));
    return run->trainer->open ? run->trainer->open(run) : TALLY_OK;
}

/* ---- what needs the others ---- */

static tally_status open_crew(tally_run *run)
{
    tally_comm *c = run->comm;
    bool mine = c->rank < run->holders;

    run->crew = c;
    if (run->holders == c->size) return TALLY_OK;
    TALLY_TRY(tally_comm_split(c, mine ? 0 : 1, c->rank, &run->crew));
    if (mine) return TALLY_OK;
    tally_comm_close(run->crew);
    run->crew = NULL;
    return TALLY_OK;
}

static void tamper(void *context, uint64_t step, void *bytes, size_t size)
{
    tally_attack *a = context;

    a->ops->tamper(a, step, bytes, size);
}

/* Whether what is agreed goes span by span into the weights, and nowhere else. */
static bool reads_by_parts(const tally_run *run)
{
    bool bounded =
        run->clip.ops && tally_clip_scope_of(&run->clip) == TALLY_CLIP_AGREED;

    return has(run, TALLY_LEARNS) && !run->rule.ops->whole && !run->attack.ops &&
           !bounded && !tally_mix_apart(&run->mix);
}

static tally_status open_shards(tally_run *run)
{
    uint64_t owners;

    TALLY_TRY(tally_mix_owners(run->options->mix, &owners));
    return tally_shards_open(run->options->shards, owners, run->comm, run->f->source,
                             &run->sampler);
}

/* Ranks next to each other take each step together; those with the same place in their
 * groups agree on what came of it. */
static tally_status open_groups(const tally_run *run, tally_comm **group,
                                tally_comm **across)
{
    unsigned long long groups = run->options->groups;
    tally_comm *c = run->comm;

    if (!groups) return TALLY_OK;
    int each = c->size / (int)groups;
    TALLY_TRY(tally_comm_split(c, c->rank / each, c->rank, group));
    return tally_comm_split(c, c->rank % each, c->rank, across);
}

/* A mix has whatever exchange there is, and whoever it is between. */
static tally_status open_mix(tally_run *run)
{
    const tally_config *o = run->options;
    tally_comm *group = NULL, *across = NULL;
    tally_status status = open_groups(run, &group, &across);
    const tally_mix_terms terms = {.comm = across ? across : run->comm,
                                   .layout = &run->f->layout,
                                   .learner = run->learner,
                                   .exchange = &run->exchange,
                                   .outer = o->outer,
                                   .seed = o->seed,
                                   .steps = run->steps,
                                   .sampler = run->f->source ? &run->sampler : NULL};

    if (!status) status = tally_mix_open_in(&run->mix, o->mix, &terms);
    run->mix.group = group;
    run->mix.across = across;
    return status;
}

static tally_status open_exchange(tally_run *run)
{
    const tally_config *o = run->options;
    tally_exchange *x = &run->exchange;
    const tally_attack *a = &run->attack;

    if (has(run, TALLY_LOSES_RANKS))
        return tally_attack_prepare(&run->attack, &run->f->layout, o->seed);
    x->codec = o->codec;
    x->aggregate = o->aggregate;
    TALLY_TRY(open_mix(run));
    x->in_place = reads_by_parts(run);
    x->for_first = run->learner->household != NULL;
    if (a->ops && a->ops->tamper && a->lies) {
        x->tamper = tamper;
        x->tamper_context = &run->attack;
    }
    TALLY_TRY(tally_exchange_open(x, o->exchange, run->mix.comm, &run->f->layout,
                                  run->plan, run->plan_count, o->seed));
    run->estimator.agrees = x->ops->keeps;
    if (x->ops->keeps && run->penalty.ops) tally_penalise_whole(&run->penalised);
    return tally_attack_prepare(&run->attack, &run->f->layout, o->seed);
}

/* On the holders. */
static tally_status open_folder(tally_run *run, const char *path)
{
    char metrics[4096];

    snprintf(metrics, sizeof metrics, "%s/metrics.jsonl", path);
    TALLY_TRY(tally_rollback_open_folder(run, path));
    tally_warn_no_file_locks(run, path);
    if (run->resume) TALLY_TRY(tally_policy_resume(run));
    TALLY_TRY(tally_rollback_restore(run));
    const job_outline job = job_outline_of(run);
    if (!run->resume || run->step < run->steps)
        TALLY_TRY(tally_manifest_write(&job, run->crew, run->folder));
    tally_status status = TALLY_OK;
    if (run->comm->rank == 0 && run->sampler.shards)
        status = tally_shards_write(run->sampler.shards, path);
    if (run->comm->rank == 0 && !status)
        status = tally_metrics_open(&run->metrics, metrics, run->step);
    return tally_agree(run->crew, status);
}

/* What only some ranks did, all must know of. */
static tally_status open_kept(tally_run *run)
{
    const char *path = run->resume ? run->resume : run->options->out;

    if (!path) return tally_rollback_restore(run);
    if (run->crew == run->comm) return open_folder(run, path);
    return tally_agree(run->comm, run->crew ? open_folder(run, path) : TALLY_OK);
}

/* A rank that never comes must not hold up the others for ever: a wait has a limit until
 * there is a watch or, where ranks may be lost, their trainer says. */
static void wait_patiently(tally_run *run)
{
    tally_comm *c = run->comm;

    if (has(run, TALLY_LOSES_RANKS))
        c->limit = START_PATIENCE * run->options->patience;
    else if (c->patience > 0)
        c->patience = fmax(c->patience, set_up_patience);
}

/* On the data of an earlier run rows mean what they meant there, and those that were
 * held out still are. */
static tally_status open_own(tally_run *run, tally_status status)
{
    tally_saved_schema earlier = {0};

    if (!status) status = open_first(run, &earlier);
    wait_patiently(run);
    status = tally_rows_open(run, status, earlier.schema);
    if (!status) status = open_alone(run, &earlier);
    tally_saved_schema_close(&earlier);
    return status;
}

tally_status tally_run_open(tally_run *run, tally_comm *comm)
{
    run->comm = comm;
    run->after_step = run_hooks_call;
    run->metric = run_log;
    run_internals *internals = calloc(1, sizeof *internals);
    run->learner = internals ? &internals->learner : NULL;
    tally_status status = internals ? tally_config_resolve(run)
                                    : TALLY_FAIL(MEMORY, "no memory for a run");
    if (!status) {
        tally_rollback_prepare(run);
        tally_stall_open(&internals->stall, comm, &run->observer, &run->step,
                         run->options->patience);
        comm->limit = comm->watch ? 0 : run->options->timeout;
        tally_gemm_threads(tally_run_threads(run));
        tally_memory_share(comm->ops->spend ? comm->size : comm->node_size);
    }
    TALLY_TRY(tally_agree(comm, open_own(run, status)));
    internals->observe.call = tally_observe_hook;
    run_hooks_add(run, &internals->observe);
    const job_outline job = job_outline_of(run);
    TALLY_TRY(tally_identity_check(&job, run->options->start && !run->resume ? run->w
                                                                             : NULL));
    comm->patience = run->options->patience;
    TALLY_TRY(tally_stall_watch(&internals->stall, job));
    run->watched = true;
    if (!has(run, TALLY_LOSES_RANKS) && comm->ops != &tally_comm_hosted)
        comm->limit = 0;
    TALLY_TRY(tally_binding_check(run));
    tally_report_data_note(run);
    tally_warn_checkpoints_without_output(run);
    tally_report_shared_cores(run);
    TALLY_TRY(tally_timeline_open(&run->timeline, &job));
    if (has(run, TALLY_LEARNS)) TALLY_TRY(open_shards(run));
    TALLY_TRY(tally_agree(comm, open_exchange(run)));
    tally_unused_warn(run);
    tally_warn_small_shared_memory(run);
    TALLY_TRY(tally_agree(comm, open_crew(run)));
    return open_kept(run);
}

static void close_tale(tally_tale *tale)
{
    if (tale) free(tale->worker);
    free(tale);
}

void tally_run_close(tally_run *run)
{
    tally_exchange_close(&run->exchange);
    tally_mix_close(&run->mix);
    tally_metrics_close(run->metrics);
    tally_folder_close(run->folder);
    if (run->crew != run->comm) tally_comm_close(run->crew);
    close_tale(run->result.tale);
    tally_ledger_close(&run->result.ledger);
    tally_state_close(&run->state);
    tally_shards_close(run->sampler.shards);
    if (run->trainer && run->trainer->close) run->trainer->close(run);
    tally_state_close(&run->trainer_state);
    tally_probes_close(run);
    if (run->learner) tally_learner_close(run->learner);
    tally_attack_close(&run->attack);
    tally_timeline_close(run->timeline);
    if (run->watched) tally_watch_close(run->comm);
    if (run->consistency)
        tally_options_close(run->consistency, run->consistency_options);
    if (run->trainer) tally_options_close(&run->trainer->about, run->trainer_options);
    tally_schedule_close(&run->schedule);
    tally_schedule_close(&run->growth);
    tally_objective_close(&run->penalised);
    tally_penalty_close(&run->penalty);
    tally_prox_close(&run->prox);
    tally_objective_close(&run->estimated);
    tally_estimator_close(&run->estimator);
    tally_objective_close(&run->net);
    if (run->learner) run_task_close(&run_internals_of(run)->task);
    if (run->adversary) tally_adversary_close(run->adversary);
    free(run->adversary);
    tally_source_close(&run->source);
    free(run->plan);
    if (run->learner && tally_stall_close(&run_internals_of(run)->stall))
        run->comm->limit = 0;
    free(run->learner);
    tally_config_close(run);
    *run = (tally_run){0};
}
