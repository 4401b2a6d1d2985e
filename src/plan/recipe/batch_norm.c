/* batch_norm.c — what --batch-norm auto means. */

#include "plan/recipe/batch_norm.h"

#include "base/scalar.h"
#include "parallel/partition/shards.h"
#include "plan/recipe/recipe.h"
#include "train/common/learner/batch_statistics.h"

/* Such an estimator keeps the gradient of each sample, and computes it separately. */
bool batch_norm_takes_single_samples(const tally_config *o)
{
    const tally_estimator_ops *estimator =
        (const void *)tally_spec_member(&tally_estimator_family, o->estimator);

    return estimator && estimator->traits & TALLY_OWNS_ROWS;
}

uint64_t batch_norm_samples(const tally_config *o, uint64_t rows, uint64_t workers)
{
    return batch_norm_takes_single_samples(o)
               ? 1
               : tally_min(o->batch, (rows + workers - 1) / workers);
}

bool batch_norm_method_shares(const tally_config *o)
{
    const tally_mix_ops *mix =
        (const void *)tally_spec_member(&tally_mix_family, o->mix);

    return !(mix && mix->apart) && tally_config_is_default("task", o->task) &&
           !batch_norm_takes_single_samples(o) && o->batch_norm != BATCH_NORM_LOCAL;
}

uint64_t batch_norm_merged_size(const tally_config *o, uint64_t values)
{
    const uint64_t all = o->batch * o->accumulate;
    uint64_t size = o->batch;

    while (size < all && (size * values < PREFERRED_VALUES || all % size != 0))
        size++;
    return size;
}

/* Neither the method nor the links have a say, so that methods compare, and a run gives the same
 * weights on any network.  The statistics of a shard are not those of the data.  Over 8 values per
 * channel an MLP loses a point of accuracy, and the positions of an image are not independent. */
bool batch_norm_may_be_local(const tally_config *o, const batch_norm_facts *f,
                             uint64_t rows, int workers)
{
    const uint64_t samples = batch_norm_samples(o, rows, (uint64_t)workers);

    return !tally_spec_provides(&tally_shards_family, o->shards, "owned_samples") &&
           samples >= MIN_VALUES_WITHOUT_WARNING &&
           f->values * samples > PREFERRED_VALUES;
}

void plan_choose_batch_norm(recipe *r)
{
    const tally_config *o = r->settings->resolved;
    const batch_norm_facts *f = &r->facts->model.norm;
    const int workers = (int)r->workers;

    if (r->status || o->batch_norm != BATCH_NORM_AUTO || !f->may_share || workers < 2 ||
        !r->has[CAP_synchronous] || !batch_norm_method_shares(o))
        return;
    if (batch_norm_may_be_local(o, f, (uint64_t)r->facts->rows, workers))
        recipe_store(r, "batch_norm", "local", "each rank has enough samples");
    else
        recipe_store(r, "batch_norm", "sync",
                     "the statistics of one rank would be poor");
}
