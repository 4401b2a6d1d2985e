/* footprint.c — checks that the weights of a run fit in memory, and shares them among
 * the ranks of a process (train/learner/shared_weights.c) or a host (host_weights.c). */

#include "run/footprint.h"

#include "base/declaration.h"
#include "base/system/memory.h"
#include "base/text.h"
#include "comm/collective/shm.h"
#include "comm/transport/virtual/pool.h"
#include "optim/optimizer/rule.h"
#include "run/checkpoint/policy.h"
#include "run/config/precedence.h"
#include "run/health/binding.h"
#include "run/internals.h"
#include "run/memory/fit.h"
#include "train/learner/host_weights.h"
#include "train/learner/shared_weights.h"
#include "train/observer.h"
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

tally_status tally_footprint_check_plan(const tally_run *run)
{
    if (run->like || !memory_plan_applies(run->options)) return TALLY_OK;
    memory_job job = tally_footprint_job(run);
    char warning[256];

    /* Other ranks of this process may have allocated theirs already. */
    if (job.virtual_ranks > 1 || run->comm->ops->spend)
        job.resident = (resident_memory){0};
    job.resident.peak = 0; /* it has passed */
    TALLY_TRY(memory_fit_check(&job, run->comm));
    if (run->comm->rank != 0 || !run->observer.warned) return TALLY_OK;
    TALLY_TRY(memory_plan_judge_recompute(&job, warning, sizeof warning));
    if (warning[0]) run_warn(run, "%s", warning);
    return TALLY_OK;
}

bool tally_footprint_exceeds(const tally_run *run, const tally_config *options)
{
    tally_run copy = *run;

    copy.options = options;
    copy.observer = (tally_observer){0};
    if (!memory_plan_applies(options)) return false;
    const memory_job job = tally_footprint_job(&copy);
    const bool exceeds = tally_footprint_check_plan(&copy) == TALLY_MEMORY ||
                         memory_fit_is_tight(&job, run_stage_of(run));

    tally_error_clear();
    return exceeds;
}

tally_status tally_footprint_check(const tally_run *run)
{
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

    return c->nodes < c->size && c->ops->share && !c->ops->spend &&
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
