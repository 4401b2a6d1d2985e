/* batch_statistics.c — sums over ranks during the computation of a gradient.
 *
 *     v <- v of rank 0 + v of rank 1 + ...
 *
 * Every rank gets the same bits, in shared memory and on any links (butterfly/merge.h).  For short
 * vectors, such as the moments of a batch.  All ranks ask for the same sums in the same order.
 * Allocates when a vector is longer than any before it, that is in the first step. */

#include "train/common/learner/batch_statistics.h"

#include "base/scalar.h"
#include "comm/collective/sum.h"
#include "comm/tags.h"
#include "comm/usage.h"
#include "train/common/cost.h"

static tally_status reserve(learner_peers *p, size_t n)
{
    if (n <= p->most) return TALLY_OK;
    tally_merge_close(&p->sums);
    p->most = n;
    return tally_merge_open_sum(&p->sums, p->comm, TALLY_CONTROL,
                                BATCH_STATISTICS_NUMBER, n, p->adds_hosts_first);
}

static tally_status sum(void *context, double *v, size_t n)
{
    learner_peers *p = context;

    if (p->comm->size == 1) return TALLY_OK;
    TALLY_TRY(reserve(p, n));
    const comm_purpose before = comm_usage_switch(p->comm, COMM_STATISTICS);
    const tally_status status = tally_merge_sum(&p->sums, v, n);

    comm_usage_switch(p->comm, before);
    return status;
}

tally_status learner_sum_once(tally_comm *c, int number, tally_real *v, size_t n)
{
    const comm_purpose before = comm_usage_switch(c, COMM_STATISTICS);
    tally_sum all = {0};
    tally_status status =
        tally_agree(c, tally_sum_open_portable(&all, c, TALLY_CONTROL, number, n));

    if (!status) status = tally_sum_run(&all, v, n);
    tally_sum_close(&all);
    comm_usage_switch(c, before);
    return status;
}

static tally_status add(void *context, tally_real *v, size_t n)
{
    tally_comm *c = ((learner_peers *)context)->comm;

    return c->size == 1 ? TALLY_OK : learner_sum_once(c, BATCH_TOTALS_NUMBER, v, n);
}

void learner_peers_open(learner_peers *p, tally_comm *comm)
{
    *p = (learner_peers){
        .all = {sum, p, add},
          .comm = comm
    };
}

void learner_peers_close(learner_peers *p)
{
    if (p->most > 0) tally_merge_close(&p->sums);
    *p = (learner_peers){0};
}

/* A layer sums two values per channel and a count, in both passes of each micro-batch. */
tally_transfer batch_statistics_cost(const cost_job *job)
{
    const size_t layers = job->sizes.norm_layers;

    if (!job->shares_statistics || layers == 0) return (tally_transfer){0};
    const size_t record =
        (2 * job->sizes.norm_channels + layers) * sizeof(double) / layers;
    const size_t sums = 2 * layers * tally_max(job->options->accumulate, 1);

    return tally_transfer_scale(tally_merge_cost(&job->network, record), (double)sums);
}
