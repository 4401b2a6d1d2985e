/* surface.c — the loss as a function of the weights, on all ranks.
 *
 *     loss    f(at) = 1/N sum over N samples of loss_i(at)
 *     slope   g = grad f(at)
 *     curve   H v,  H = the Hessian of f at w
 *
 * Each rank has a block of the samples; partial results are added in rank order, so all
 * ranks get the same bits.  There are no side effects: buffers that a gradient changes,
 * such as running statistics, are restored. */

#include "train/research/probe/surface.h"

#include "base/system/memory.h"
#include "kernels/random/random.h"
#include "optim/estimator/directions.h"
#include "train/common/learner/oracle.h"

#include <stdlib.h>

struct tally_surveyors {
    learner_oracle oracle; /* of this rank's block */
    tally_oracle ask;
};

tally_samples tally_surface_part(const tally_surface *s, size_t first, size_t count)
{
    return (tally_samples){.split = TALLY_TRAIN,
                           .rows = s->rows ? s->rows + first : NULL,
                           .count = count,
                           .weight = count ? 1.0 / (double)count : 0};
}

/* Without data every rank computes the whole objective, with weight 1 / ranks. */
static tally_samples block_of(const tally_surface *s, const learner_peers *peers)
{
    const tally_comm *c = s->comm;
    tally_span mine = tally_shard(s->count, c->rank, c->size);
    tally_samples part = tally_surface_part(s, 0, 1);

    part.weight = 1.0 / c->size;
    if (s->rows) {
        part = tally_surface_part(s, mine.first, mine.count);
        part.weight = 1.0 / (double)s->count;
    }
    if (c->size == 1) return part;
    part.peers = &peers->all;
    part.most = s->rows ? tally_shard(s->count, 0, c->size).count : 1;
    return part;
}

tally_status tally_surface_open(tally_surface *s)
{
    s->ranks = calloc(1, sizeof *s->ranks);
    if (!s->ranks) return TALLY_FAIL(MEMORY, "no memory for a probe");
    learner_oracle *o = &s->ranks->oracle;

    learner_oracle_open(o, s->f, s->comm);
    learner_peers_open(&o->peers, s->comm); /* also for a single rank */
    learner_oracle_record(o, block_of(s, &o->peers), &(tally_score){0},
                          &(tally_score){0});
    s->ranks->ask = learner_oracle_for_rules(o);
    return TALLY_OK;
}

void tally_surface_close(tally_surface *s)
{
    if (s->ranks) learner_oracle_close(&s->ranks->oracle);
    free(s->ranks);
    s->ranks = NULL;
}

tally_status tally_surface_room(tally_surface *s, size_t count, tally_real **v)
{
    size_t n = s->f->layout.length;
    tally_status status = tally_memory_check((double)count * (double)n * sizeof **v,
                                             "%zu vectors of %zu weights", count, n);

    *v = status ? NULL : tally_allocate(count, n * sizeof **v);
    if (!status && !*v)
        status =
            TALLY_FAIL(MEMORY, "no memory for %zu vectors of %zu weights", count, n);
    status = tally_agree(s->comm, status);
    if (!status) return TALLY_OK;
    free(*v);
    *v = NULL;
    return status;
}

tally_status tally_surface_sum(tally_surface *s, double *v, size_t n)
{
    const tally_peers *all = &s->ranks->oracle.peers.all;

    return all->sum(all->context, v, n);
}

tally_status tally_surface_add(tally_surface *s, tally_real *v)
{
    const tally_peers *all = &s->ranks->oracle.peers.all;

    return all->add(all->context, v, s->f->layout.length);
}

tally_status tally_surface_loss(tally_surface *s, const tally_real *at, double *loss)
{
    const learner_oracle *o = &s->ranks->oracle;
    tally_score score = {0};

    TALLY_TRY(s->f->ops->value(s->f, at, o->s, &score));
    double both[] = {score.loss_sum, (double)score.count};
    TALLY_TRY(tally_surface_sum(s, both, 2));
    *loss = both[0] / both[1];
    return TALLY_OK;
}

tally_status tally_surface_slope(tally_surface *s, const tally_real *at, tally_real *g,
                                 double *loss)
{
    return s->ranks->ask.slope(s->ranks->ask.context, at, g, loss);
}

tally_status tally_surface_curve(tally_surface *s, const tally_real *v,
                                 tally_real *product)
{
    return s->ranks->ask.curve(s->ranks->ask.context, s->w, v, product);
}

void tally_surface_signs(const tally_surface *s, uint64_t number, tally_real *v)
{
    estimator_draw_signs(s->seed, TALLY_FOR_PROBES, number, 0, s->f->layout.length, v);
}
