/* order.c — the order of the samples, if --shards is not given. */

#include "run/plan/job.h"

static bool accepts_blocks(const plan_job *j)
{
    return plan_choice(j, "shards")->read && !plan_choice(j, "shards")->given &&
           !plan_has(j, "task") && !plan_has(j, "sampling") &&
           !plan_has(j, "estimator");
}

/* The order decides the validation set, so a run keeps that of the run which it builds on. */
static const char *why_blocks(const plan_job *j)
{
    const order_facts *f = &j->facts->order;

    if (!accepts_blocks(j)) return NULL;
    if (f->is_inherited) return f->had_blocks ? "the order of the earlier run" : NULL;
    return f->bytes > f->max_shuffled_bytes ? "the data is too large for a full shuffle"
                                            : NULL;
}

tally_status plan_choose_order(tally_run *plan, const plan_facts *facts)
{
    const plan_job j = plan_job_of(plan, facts);
    const char *reason = why_blocks(&j);

    if (!reason) return TALLY_OK;
    TALLY_TRY(
        tally_derived_add(plan->config, (derived_value){"shards", "blocks", reason}));
    return tally_config_resolve(plan);
}
