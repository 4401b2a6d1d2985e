/* easgd.c — elastic averaging: workers with weights of their own, tied to a center.
 *
 *     worker m     x_m <- x_m moved by g(x_m), `every` times          --rule, its own
 *     then         d = alpha (x_m - c)
 *                  x_m <- x_m - d,   c <- c + s_m d              alpha = moving / M
 *
 * Zhang, Choromanska, LeCun, Deep Learning with Elastic Averaging SGD, NIPS 2015,
 * arXiv:1412.6651, Algorithm 1; there moving (beta) is 0.9 and every (tau) 4 to 64.
 * The run's weights are c, the center.  Stable while alpha < 1 for the rates that SGD
 * alone bears.
 *
 * s_m is the size of worker m's shard over the mean size, so that each sample counts equally.
 * The paper has no shards, and s_m = 1.
 *
 * Here a worker pushes how far it went, x_m less what it was sent, and is sent x_m - d:
 * the server does both sides of the elastic step, so nothing comes between them.  The
 * paper takes a gradient while it waits for c, we after it.  Sent: d values each way
 * for `every` gradients.  What the rule keeps is each worker's own, and starts anew
 * after a resume, at x_m = c. */

#include "kernels/vector/ranges.h"
#include "train/server/worker/local.h"

#include <stddef.h>

static const tally_option options[] = {ELASTIC_OPTIONS, TALLY_END};

uint64_t tally_elastic_turn(const void *chosen)
{
    return ((const elastic_options *)chosen)->every;
}

typedef struct elastic_step {
    const tally_real *change;
    tally_real *sent, *center, alpha, weight;
} elastic_step;

static void move_both(const void *context, size_t first, size_t end)
{
    const elastic_step c = *(const elastic_step *)context;

    for (size_t i = first; i < end; i++) {
        const tally_real x = c.sent[i] + c.change[i], d = c.alpha * (x - c.center[i]);

        c.sent[i] = x - d;
        c.center[i] += c.weight * d;
    }
}

tally_status tally_elastic_arrive(tally_store *s, tally_client *p)
{
    const elastic_options *o = s->job->consistency_options;
    const tally_real alpha = (tally_real)(o->moving / s->count);
    const tally_real weight = (tally_real)tally_local_weight(s->job, p->rank);
    tally_real *center = s->live + s->slice.first;
    tally_real *sent = tally_client_assignment(p, 0)->sent;

    tally_share_range(s->slice.count, 1, move_both,
                      &(elastic_step){p->inbox, sent, center, alpha, weight});
    tally_store_count(s, p);
    s->version++;
    return TALLY_OK;
}

static const tally_local_ops local = {.turn = tally_elastic_turn,
                                      .place = tally_local_place,
                                      .step = tally_local_step,
                                      .say = tally_local_change,
                                      .own = true,
                                      .elastic = true};

const tally_consistency_ops tally_consistency_easgd = {
    .about = {.name = "easgd",
              .brief = "elastic averaging SGD: local weights, pulled towards a center",
              .paper = "Zhang et al. 2015, arXiv:1412.6651",
              .options = options,
              .options_size = sizeof(elastic_options),
              .brings = "provides tolerates_momentum sgd_defaults weighted_updates"},
    .local = &local,
    .arrive = tally_elastic_arrive,
};
