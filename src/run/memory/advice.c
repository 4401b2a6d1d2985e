/* advice.c — the options with which a run that is too large would fit in memory.
 *
 * The search tries one stage, then one stage with sharded servers or optimizer state, then the fewest
 * stages that can fit.  In each case it tries smaller micro-batches before --recompute; the batch of
 * a step stays the same.  It assumes one rank on each of several hosts like this one.  Options that
 * cannot be used with several stages are replaced, and the advice names their replacements. */

#include "run/memory/advice.h"

#include "base/declaration.h"
#include "base/digits.h"
#include "base/text.h"
#include "plan/method/micro_batches.h"
#include "plan/method/validation.h"
#include "run/setup/batch_norm.h"
#include "train/trainer.h"

#include <math.h>
#include <stdio.h>
#include <string.h>

/* ---- a split that fits ---- */

static tally_status raise_largest(const memory_job *job, size_t stage,
                                  rank_memory *largest)
{
    rank_memory m;

    TALLY_TRY(memory_plan_stage(job, stage, &m));
    if (rank_memory_total(&m) > rank_memory_total(largest)) *largest = m;
    return TALLY_OK;
}

/* *largest <- the largest stage, or one that exceeds the budget.  The likeliest come first:
 * the first stage has the most micro-batches in flight, and the last has the output layer. */
static tally_status plan_largest(const memory_job *job, double budget,
                                 rank_memory *largest)
{
    const size_t last = (size_t)job->options.pipeline - 1;

    TALLY_TRY(memory_plan_stage(job, 0, largest));
    const size_t heaviest = largest->largest_stage;

    if (heaviest > 0) TALLY_TRY(raise_largest(job, heaviest, largest));
    if (last != heaviest) TALLY_TRY(raise_largest(job, last, largest));
    for (size_t s = 1; s < last && rank_memory_total(largest) <= budget; s++)
        if (s != heaviest) TALLY_TRY(raise_largest(job, s, largest));
    return TALLY_OK;
}

/* Grows the micro-batch to a size that batch normalization accepts, and that divides the
 * batch of a step. */
static void merge_for_batch_norm(memory_job *job)
{
    tally_config *o = &job->options;
    const uint64_t all = o->batch * o->accumulate;
    const uint64_t least = run_batch_norm_min_batch(o->model, job->source);

    if (o->batch >= least || o->batch >= all) return;
    while (o->batch < all && (o->batch < least || all % o->batch != 0))
        o->batch++;
    o->accumulate = all / o->batch;
}

static bool trainer_accumulates(const tally_config *o)
{
    return tally_trainer_spec_has(o->trainer, TALLY_STEPS_BY_RULE) &&
           !tally_spec_provides(&tally_trainer_family, o->trainer, "layer_stages");
}

bool memory_shrink_micro_batch(memory_job *job)
{
    const tally_config *o = &job->options;
    const uint64_t all = o->batch * o->accumulate;
    uint64_t batch = o->batch - 1;

    if (!all || !batch || !trainer_accumulates(o)) return false;
    while (all % batch != 0)
        batch--;
    if (batch < run_batch_norm_min_batch(o->model, job->source)) return false;
    job->options.batch = batch;
    job->options.accumulate = all / batch;
    return true;
}

static memory_job with_stages(memory_job job, size_t stages)
{
    const bool is_new = stages != job.options.pipeline;

    job.options.pipeline = stages;
    job.sharers = job.virtual_ranks = job.concurrent = 1;
    job.shares_memory = false;
    job.hosts = (int)stages;
    if (is_new) tally_micro_batches_divide(&job.options);
    if (is_new) merge_for_batch_norm(&job);
    return job;
}

/* *stages <- the fewest with which the smallest micro-batches fit; 0: none do. */
static tally_status count_stages(const memory_job *job, double budget, bool may_split,
                                 size_t *stages)
{
    for (*stages = (size_t)job->options.pipeline;;) {
        memory_job least = with_stages(*job, *stages);
        rank_memory m;

        least.options.recompute = true;
        while (memory_shrink_micro_batch(&least))
            continue;
        TALLY_TRY(plan_largest(&least, budget, &m));
        if (rank_memory_total(&m) <= budget) return TALLY_OK;
        if (!may_split || *stages >= m.stages_at_most) break;
        /* What depends on the weights divides among the stages at best evenly. */
        const double even = (double)*stages *
                            (rank_memory_total(&m) - m.activations - m.program) /
                            budget;

        *stages = (size_t)fmin(fmax(even, 1 + 1.06 * (double)*stages),
                               (double)m.stages_at_most);
    }
    *stages = 0;
    return TALLY_OK;
}

/* ---- options that allow a split ---- */

typedef struct adapted {
    settings given, changed;
    tally_remedy remedy;
    const char *flags; /* the replacements, " --flag value" each; "": none */
} adapted;

/* The options count as those of a stored run, which a remedy overrides and never removes. */
static bool adapt(const tally_config *o, const char *flags, adapted *a)
{
    json_auto_t *options = tally_config_json(o);

    snprintf(a->remedy.added, sizeof a->remedy.added, "%s", flags);
    a->flags = a->remedy.added + strlen(flags);
    return options &&
           !tally_settings_take(&a->given, TALLY_FROM_MANIFEST, options, NULL) &&
           tally_remedy_complete(&a->remedy, &a->given,
                                 (tally_facts){.several_ranks = true}) &&
           !tally_remedy_apply(&a->remedy, &a->given, &a->changed);
}

static void close_adapted(adapted *a)
{
    tally_settings_close(&a->changed);
    tally_settings_close(&a->given);
}

static memory_job with_replacements(memory_job job, const adapted *a)
{
    const tally_config given = job.options;

    job.options = *a->changed.resolved;
    job.options.pipeline = given.pipeline;
    job.options.recompute = given.recompute;
    job.options.batch = given.batch;
    job.options.accumulate = given.accumulate;
    job.options.validate = given.validate;
    return job;
}

/* ---- the words ---- */

static void describe(const memory_job *job, const tally_config *o, double bytes,
                     const char *replacements, char *text, size_t size)
{
    const tally_config *given = &job->options;
    size_t used = 0;

    tally_text_append(text, size, &used, "it would fit in %s GB with",
                      TALLY_DIGITS(1e-9 * bytes, 3));
    const size_t start = used;

    if (o->pipeline != given->pipeline)
        tally_text_append(text, size, &used, " --pipeline %d", (int)o->pipeline);
    if (o->pipeline != given->pipeline && given->ranks)
        tally_text_append(text, size, &used, " --ranks %zu",
                          (size_t)o->pipeline * job->replicas);
    if (o->recompute != given->recompute)
        tally_text_append(text, size, &used, " --recompute");
    if (o->batch != given->batch)
        tally_text_append(text, size, &used, " --batch-size %llu --accumulate %llu",
                          (unsigned long long)o->batch,
                          (unsigned long long)o->accumulate);
    tally_text_append(text, size, &used, "%s", replacements);
    if (used == start || o->pipeline > 1 || job->replicas > 1)
        tally_text_append(text, size, &used, "%s one rank per host",
                          used > start ? " and" : "");
}

/* Describes the job with the fewest changes from `start` that fits, if there is one. */
static bool try_split(const memory_job *job, const memory_job *start, double budget,
                      bool may_split, const char *replacements, char *text, size_t size)
{
    size_t stages;
    rank_memory m;

    if (count_stages(start, budget, may_split, &stages) || !stages) return false;
    for (int recomputes = start->options.recompute; recomputes < 2; recomputes++) {
        memory_job found = with_stages(*start, stages);

        found.options.recompute = recomputes;
        do {
            if (plan_largest(&found, budget, &m)) return false;
            if (rank_memory_total(&m) > budget) continue;
            describe(job, &found.options, rank_memory_total(&m), replacements, text,
                     size);
            return true;
        } while (memory_shrink_micro_batch(&found));
    }
    return false;
}

/* Divides among the ranks what one of them holds, if the other options allow that as they are. */
static bool try_sharding(const memory_job *job, double budget, char *text, size_t size)
{
    const bool has_server = tally_spec_provides(&tally_trainer_family,
                                                job->options.trainer, "server_ranks");
    __attribute__((cleanup(close_adapted))) adapted a = {0};

    if (job->replicas < 2 ||
        !adapt(&job->options, has_server ? " --trainer.servers all" : " --zero true",
               &a) ||
        a.flags[0])
        return false;
    const memory_job sharded = with_replacements(*job, &a);

    return try_split(job, &sharded, budget, false,
                     has_server ? " --trainer.servers=all" : " --zero", text, size);
}

static bool try_stages(const memory_job *job, double budget, char *text, size_t size)
{
    __attribute__((cleanup(close_adapted))) adapted a = {0};

    if (!adapt(&job->options, " --pipeline 2 --recompute true", &a)) return false;
    const memory_job start = a.flags[0] ? with_replacements(*job, &a) : *job;

    return try_split(job, &start, budget, true, a.flags, text, size);
}

void memory_advise(const memory_job *job, double budget, char *text, size_t size)
{
    const tally_config *o = &job->options;
    const bool is_plain =
        trainer_accumulates(o) && tally_config_is_default("estimator", o->estimator);

    if (is_plain && (try_split(job, job, budget, false, "", text, size) ||
                     try_sharding(job, budget, text, size)))
        return;
    if (!is_plain || !tally_trainer_spec_has(o->trainer, TALLY_LEARNS))
        snprintf(text, size,
                 "this trainer or estimator cannot be split into stages; use a smaller "
                 "model");
    else if (!try_stages(job, budget, text, size))
        snprintf(text, size, "no split into stages fits either; use a smaller model");
}
