/* batch_norm.c — what --batch-norm auto means for a run that compresses its gradients. */

#include "run/setup/batch_norm.h"

#include "run/plan/job.h"
#include "train/common/learner/batch_statistics.h"

void plan_choose_batch_norm(plan_job *j)
{
    const tally_config *o = j->settings->resolved;
    const batch_norm_facts *f = &j->facts->model.norm;
    const int workers = (int)j->recipe.workers;

    if (j->status || o->batch_norm != BATCH_NORM_AUTO || !run_compresses_gradients(o) ||
        !f->may_share || workers < 2 || !plan_has(j, "synchronous") ||
        !batch_norm_method_shares(o))
        return;
    const derived_value local = {"batch_norm", "local",
                                 "shared statistics would undo the compression"};
    const derived_value shared = {"batch_norm", "sync",
                                  "the statistics of one rank would be poor"};
    const bool is_local =
        batch_norm_may_be_local(o, f, (uint64_t)j->facts->rows, workers);

    j->status = tally_derived_apply(j->settings, is_local ? local : shared);
}
