/* batch_norm.c — what --batch-norm auto means for a run that compresses its gradients. */

#include "run/setup/batch_norm.h"

#include "plan/recipe/recipe.h"
#include "train/common/learner/batch_statistics.h"

void plan_choose_batch_norm(recipe *r)
{
    const tally_config *o = r->settings->resolved;
    const batch_norm_facts *f = &r->facts->model.norm;
    const int workers = (int)r->workers;

    if (r->status || o->batch_norm != BATCH_NORM_AUTO || !run_compresses_gradients(o) ||
        !f->may_share || workers < 2 || !r->has[CAP_synchronous] ||
        !batch_norm_method_shares(o))
        return;
    if (batch_norm_may_be_local(o, f, (uint64_t)r->facts->rows, workers))
        recipe_store(r, "batch_norm", "local",
                     "shared statistics would undo the compression");
    else
        recipe_store(r, "batch_norm", "sync",
                     "the statistics of one rank would be poor");
}
