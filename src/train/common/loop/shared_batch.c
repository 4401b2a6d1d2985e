/* shared_batch.c — a rank's part of a batch whose gradient all replicas compute together. */

#include "train/common/loop/shared_batch.h"

void train_loop_open_peers(train_loop *l, learner_peers *peers)
{
    learner_peers_open(peers, l->replicas);
    peers->all.local_batch_norm = l->run->options->batch_norm == BATCH_NORM_LOCAL;
    peers->adds_hosts_first = l->adds_hosts_first;
}

/* Every rank takes as many micro-batches as this one needs, since layers with running statistics
 * sum over the ranks in each.  Without such layers a small share takes only its own. */
static size_t largest_batch(const train_loop *l, tally_samples s)
{
    const tally_sampler *sampler = l->sampler;
    const batch_shares *shares = l->learner->shares;

    if (!sampler) return 1;
    if (sampler->shards && !shares)
        return sampler->batch * (sampler->joined ? sampler->joined : 1);
    if (!shares) return tally_sampler_count(sampler, s.step, 0);
    if (l->learner->f->kept.length == 0 && !l->learner->pipeline) return s.count;
    return batch_shares_largest(shares, tally_sampler_global(sampler, s.step));
}

tally_samples train_loop_shared_batch(train_loop *l, uint64_t step,
                                      learner_peers *peers)
{
    tally_samples s = train_loop_batch(l, step, false);

    if (l->replicas->size == 1) return s;
    s.peers = &peers->all;
    s.most = largest_batch(l, s);
    return s;
}
