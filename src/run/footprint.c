/* footprint.c — checks that the weights of a run fit in memory, and shares them among
 * the ranks of a process (train/common/learner/shared_weights.c) or a host (host_weights.c). */

#include "run/footprint.h"

#include "base/declaration.h"
#include "base/scalar.h"
#include "base/system/memory.h"
#include "base/text.h"
#include "comm/collective/shm.h"
#include "comm/transport/sim/sim.h"
#include "comm/transport/virtual/pool.h"
#include "data/loader.h"
#include "optim/optimizer/rule.h"
#include "plan/plan.h"
#include "plan/recipe/recipe.h"
#include "plan/request/settings.h"
#include "run/checkpoint/policy.h"
#include "run/health/binding.h"
#include "run/internals.h"
#include "run/memory/fit.h"
#include "run/setup/batch_norm.h"
#include "train/common/learner/host_weights.h"
#include "train/common/learner/shared_weights.h"
#include "train/common/observer.h"
#include "train/trainer.h"

#include <stdio.h>
#include <string.h>

void tally_footprint_allow(tally_run *run)
{
    ((settings *)run->config)->shares = true;
}

/* One rank must be able to update the weights for all, which excludes whole-vector optimizers,
 * --zero and --resync broadcast. */
static bool may_share(const tally_run *run, const tally_rule_ops *rule)
{
    return ((const settings *)run->config)->shares &&
           tally_provides(&run->trainer->about, run->trainer_options, "synchronous") &&
           strcmp(run->options->mix, "none") == 0 && !rule->whole &&
           run->options->pipeline == 1 && !run->options->zero &&
           !tally_policy_resyncs(run);
}

/* The number of ranks that share these weights. */
static size_t count_sharers(const tally_run *run, const tally_rule_ops *rule)
{
    return may_share(run, rule) ? tally_pool_ranks(run->comm).count : 1;
}

memory_job tally_footprint_job(const tally_run *run)
{
    const tally_config *o = run->options;
    const tally_comm *c = run->comm;
    const pool_placement placement = tally_pool_placement(c);
    const tally_rule_ops *rule =
        (const void *)tally_spec_member(&tally_rule_family, o->rule);

    return (memory_job){.options = *o,
                        .source = &run->source,
                        .replicas = (size_t)run->workers,
                        .sharers = may_share(run, rule) ? placement.ranks : 1,
                        .hosts = c->nodes,
                        .ranks = c->size,
                        .virtual_ranks = placement.ranks,
                        .concurrent = placement.concurrent,
                        .processes = placement.processes,
                        .threads = tally_run_threads(run),
                        .shares_memory = tally_shm_works(c),
                        .resident = resident_memory_read()};
}

memory_job tally_footprint_job_apart(const tally_run *run, const tally_comm **host)
{
    const tally_comm *c = run->comm;
    memory_job job = tally_footprint_job(run);

    job.sharers = job.virtual_ranks = job.concurrent = 1;
    job.processes = (size_t)job.ranks;
    if (c->ops->spend) /* each simulated rank has opened the data */
        job.resident = (resident_memory){.now = job.resident.now / c->size};
    *host = tally_provides(&c->ops->about, NULL, "simulated_ranks") ||
                    tally_provides(&c->ops->about, NULL, "virtual_ranks")
                ? NULL
                : c;
    return job;
}

/* *host <- the communicator whose ranks may share a host; NULL: each has its own. */
static memory_job job_to_check(const tally_run *run, const tally_comm **host)
{
    *host = run->comm;
    memory_job job = run_internals_of(run)->is_dry
                         ? tally_footprint_job_apart(run, host)
                         : tally_footprint_job(run);

    /* Other ranks of this process may have allocated theirs already. */
    if (tally_pool_placement(run->comm).ranks > 1 || run->comm->ops->spend)
        job.resident = (resident_memory){0};
    job.resident.peak = 0; /* it has passed */
    return job;
}

tally_status tally_footprint_check_plan(const tally_run *run)
{
    if (run->like || !memory_plan_applies(run->options)) return TALLY_OK;
    const tally_comm *host;
    const memory_job job = job_to_check(run, &host);
    char warning[256];

    TALLY_TRY(memory_fit_check(&job, host));
    /* A dry run prints this warning with its memory plan, also for a model that it does not build. */
    if (run->comm->rank != 0 || !run->observer.warned || run_internals_of(run)->is_dry)
        return TALLY_OK;
    TALLY_TRY(memory_plan_judge_recompute(&job, warning, sizeof warning));
    if (warning[0]) run_warn(run, "%s", warning);
    return TALLY_OK;
}

bool tally_footprint_exceeds(const tally_run *run, const tally_config *options,
                             int replicas)
{
    tally_run copy = *run;
    const tally_comm *host;

    copy.options = options;
    copy.workers = replicas;
    if (run->like || !memory_plan_applies(options)) return false;
    memory_job job = job_to_check(&copy, &host);

    job.ranks = replicas * (int)options->pipeline;
    const bool exceeds = memory_fit_is_tight(&job, host, run_stage_of(run));

    tally_error_clear();
    return exceeds;
}

bool tally_footprint_represents_process(const tally_run *run)
{
    const tally_comm *c = run->comm;

    return run_replica_of(run) == 0 ||
           (!c->ops->spend && tally_pool_ranks(c).first == (size_t)c->rank);
}

/* ---- micro-batches ---- */

/* Spares small jobs a plan. */
static bool has_large_activations(const tally_run *run, const plan_facts *facts)
{
    enum { MIN_VALUES = 1 << 20 };

    const tally_config *o = run->options;
    const uint64_t batch =
        tally_max(o->batch * o->accumulate, o->global_batch / (uint64_t)run->workers);

    return facts->model.activations *
               (double)tally_loader_capacity(&run->source, batch) >=
           MIN_VALUES;
}

/* Other micro-batches round differently, and change what batch normalization computes.  So a stored run,
 * a fixed recipe and such a layer get them only for lack of memory, and a reproducible run never for that. */
static memory_limits limits_of(const tally_run *planned)
{
    const settings *s = planned->config;
    const bool is_derived = s->mode == PLAN_DERIVED && !planned->resume;
    const bool normalizes = run_has_batch_norm(planned);

    return (memory_limits){.of_host = !planned->options->reproducible,
                           .of_activations = is_derived && !normalizes,
                           .only_if_short = !is_derived ||
                                            (normalizes && planned->options->balance)};
}

/* The run itself reports what fails here. */
uint64_t tally_footprint_max_micro_batch(const tally_run *run, const plan_facts *facts)
{
    uint64_t max = UINT64_MAX;
    SCOPED_SETTINGS plan = {0};
    tally_run planned = *run;
    const tally_comm *host;

    if (run->like || run->objective || !(facts->rows > 0) ||
        !memory_plan_applies(run->options) || !plan_may_divide_batch(run->config) ||
        !tally_footprint_represents_process(run) || !has_large_activations(run, facts))
        return max;
    if (!plan_compute(run->config, facts, NULL, &plan) &&
        memory_plan_applies(plan.resolved)) {
        planned.config = &plan;
        planned.options = plan.resolved;
        planned.workers = (int)recipe_of(&plan, facts).workers;
        const memory_job job = job_to_check(&planned, &host);

        if (memory_fit_micro_batch(&job, host, limits_of(&planned), &max))
            max = UINT64_MAX;
    }

    tally_error_clear();
    return max;
}

/* ---- the weights ---- */

tally_status tally_footprint_check(const tally_run *run)
{
    const bool is_planned = !run->objective && !run->trainer->objective &&
                            memory_plan_applies(run->options);

    if (is_planned || run->like) return TALLY_OK; /* scoring needs only the weights */
    const tally_about *rule = tally_spec_member(&tally_rule_family, run->options->rule);
    size_t length = run->f->layout.length, remembered = 0;
    char more[160] = "";
    double part = 1 / (double)count_sharers(run, (const void *)rule);
    double vectors = part + tally_trainer_has(run->trainer, TALLY_STEPS_BY_RULE);

    for (const tally_slot *slot = rule->slots; slot && slot->name; slot++) {
        if (slot->extent != TALLY_EACH_WEIGHT) continue;
        remembered++;
        vectors += run->options->zero              ? 1 / (double)run->workers
                   : slot->sharing == TALLY_SHARED ? part
                                                   : 1;
    }
    if (remembered)
        snprintf(more, sizeof more, " and %zu state vector%s of optimizer %s",
                 remembered, tally_text_plural(remembered), rule->name);
    return tally_memory_check(
        vectors * (double)length * sizeof(tally_real),
        "the %.1f million weights of the model, with their gradient%s,",
        1e-6 * (double)length, more);
}

tally_status tally_footprint_share(tally_run *run)
{
    if (count_sharers(run, run->rule.ops) == 1) return TALLY_OK;
    tally_status status = shared_weights_join(run->learner, run->comm);

    run->w = run->learner->w;
    return status;
}

/* A small update takes less time than waiting for the other ranks, and one by signs less than
 * reading its result from their caches. */
static bool may_share_on_host(const tally_run *run)
{
    enum { MIN_WEIGHTS = 1 << 18 };

    const tally_comm *c = run->comm;

    return c->nodes < c->size && c->ops->share && !sim_counts_flops(c) &&
           !tally_provides(&c->ops->about, NULL, "virtual_ranks") &&
           may_share(run, run->rule.ops) && tally_rule_is_elementwise(&run->rule) &&
           !run->prox.ops && !run->learner->updates_rows &&
           run->exchange.ops->form == TALLY_NUMBERS &&
           run->f->layout.length >= MIN_WEIGHTS;
}

tally_status tally_footprint_share_on_host(tally_run *run)
{
    tally_learner *l = run->learner;

    if (!may_share_on_host(run)) return TALLY_OK;
    const tally_status status =
        host_weights_open(&l->host, &run->exchange, l->rule, &l->w);

    run->w = l->w;
    return status;
}
