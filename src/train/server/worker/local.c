/* local.c — local steps of the run's optimizer on a worker's own weights. */

#include "train/server/worker/local.h"

#include "data/shards.h"
#include "kernels/vector/ranges.h"
#include "train/common/batch.h"

double tally_local_weight(const server_job *job, int rank)
{
    const batch_weighting *w = job->learner->weighting;
    const int shard = rank - (job->comm->size - job->workers);

    if (!w || !w->weighs_shards || !w->mix_weighs_shards) return 1;
    return (double)job->sampler->shards->count[shard] * job->workers /
           (double)job->sampler->train_count;
}

tally_status tally_local_place(tally_local *l, const tally_step *t,
                               const tally_real **at)
{
    return tally_rule_place(l->job->learner->rule, t, l->w, l->place, at);
}

tally_status tally_local_step(tally_local *l, const tally_step *t, tally_real *g)
{
    tally_rule *rule = l->job->learner->rule;
    tally_span all = {0, l->job->f->layout.length};
    tally_view v = {.values = g};

    TALLY_TRY(tally_rule_propose(rule, t, all, g, &v));
    return tally_rule_apply(rule, t, all, l->w, v, l->place);
}

typedef struct subtraction {
    const tally_real *w, *start;
    tally_real *change;
} subtraction;

static void subtract(const void *context, size_t first, size_t end)
{
    const subtraction c = *(const subtraction *)context;

    for (size_t i = first; i < end; i++)
        c.change[i] = c.w[i] - c.start[i];
}

void tally_local_change(const tally_local *l, tally_real *g)
{
    tally_share_range(l->job->f->layout.length, 1, subtract,
                      &(subtraction){l->w, l->start, g});
}
