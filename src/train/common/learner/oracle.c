/* oracle.c — answers an optimizer's queries beyond its gradient.
 *
 *     slope   the mean loss of the step's samples at a point, and its gradient
 *     curve   the Hessian of that loss times a vector
 *     deal    work items, each computed by one rank and sent to the others, or by all
 *
 * An optimizer never sees ranks.  Each rank computes the part of its own samples, and
 * the parts are added in rank order, or within each host first if the peers allow it.  All
 * get the same bits and take the same decisions.  The objective's buffers keep the values
 * that the step's gradient gave them.  Memory is allocated at the first query, in the first step.
 *
 * Sent for a gradient or a product: 2(n-1)/n of the vector. */

#include "train/common/learner/oracle.h"

#include "comm/collective/cost.h"
#include "comm/collective/in_order.h"
#include "comm/collective/sum.h"
#include "comm/tags.h"
#include "comm/two_level.h"
#include "comm/usage.h"
#include "model/buffers.h"
#include "train/common/learner/work_distribution.h"

void learner_oracle_open(learner_oracle *o, tally_objective *f, tally_comm *comm)
{
    *o = (learner_oracle){.f = f, .comm = comm && comm->size > 1 ? comm : NULL};
    if (o->comm) learner_peers_open(&o->peers, o->comm);
}

void learner_oracle_close(learner_oracle *o)
{
    learner_peers_close(&o->peers);
    tally_sharded_close(&o->sum);
    if (o->sum_by_hosts.task.comm) tally_sum_close(&o->sum_by_hosts);
    work_distribution_close(o->work);
    work_replication_close(&o->replication);
    tally_arena_free(&o->memory);
    *o = (learner_oracle){0};
}

void learner_oracle_record(learner_oracle *o, tally_samples s,
                           const tally_score *before, const tally_score *after)
{
    o->s = s;
    o->score = (tally_score){.loss_sum = after->loss_sum - before->loss_sum,
                             .count = after->count - before->count};
}

/* ---- sums over the ranks ---- */

static tally_status reserve(learner_oracle *o)
{
    const size_t length = o->f->layout.length, kept = o->f->kept.length;
    const tally_nodes *hosts = NULL;

    if (o->buffers) return TALLY_OK;
    o->buffers = tally_arena_allocate(&o->memory, kept, sizeof *o->buffers);
    TALLY_TRY(tally_arena_check(&o->memory, "a copy of %zu buffer values", kept));
    if (!o->comm) return TALLY_OK;
    if (o->peers.adds_hosts_first) TALLY_TRY(two_level_hosts(o->comm, &hosts));
    if (hosts)
        return tally_sum_open(&o->sum_by_hosts, o->comm, TALLY_CONTROL, ORACLE_NUMBER,
                              TALLY_SUM_HIER, length);
    return tally_sharded_open_among(
        &o->sum, o->comm, tally_group_for(o->comm, length * sizeof(tally_real), 1),
        TALLY_CONTROL, ORACLE_NUMBER, sizeof(tally_real), sizeof(tally_real), length,
        tally_add_in_order, o->comm);
}

static tally_status add_up(learner_oracle *o, tally_real *v)
{
    if (!o->comm) return TALLY_OK;
    const comm_purpose before = comm_usage_switch(o->comm, COMM_STATISTICS);

    if (o->sum_by_hosts.task.comm) {
        TALLY_TRY(tally_sum_run(&o->sum_by_hosts, v, o->f->layout.length));
    } else {
        TALLY_TRY(tally_sharded_start(&o->sum, v, v, o->f->layout.length));
        TALLY_TRY(tally_sharded_wait(&o->sum));
    }
    comm_usage_switch(o->comm, before);
    return TALLY_OK;
}

static tally_status mean_of(learner_oracle *o, const tally_score *score, double *loss)
{
    double both[] = {score->loss_sum, (double)score->count};

    if (o->comm) TALLY_TRY(o->peers.all.sum(o->peers.all.context, both, 2));
    *loss = both[0] / both[1];
    return TALLY_OK;
}

/* ---- loss, gradient, Hessian ---- */

static tally_status evaluate(void *context, const tally_real *at, tally_real *g,
                             double *loss)
{
    learner_oracle *o = context;
    tally_objective *f = o->f;
    tally_score score = {0};

    if (!at) return mean_of(o, &o->score, loss);
    TALLY_TRY(reserve(o));
    tally_buffers_save(f, o->buffers);
    TALLY_TRY(f->ops->gradient(f, at, o->s, g, (tally_listener){0}, &score));
    tally_buffers_restore(f, o->buffers);
    if (o->clock) tally_spend(o->clock, o->gradient_seconds);
    TALLY_TRY(add_up(o, g));
    return mean_of(o, &score, loss);
}

static tally_status hessian_product(void *context, const tally_real *at,
                                    const tally_real *v, tally_real *product)
{
    learner_oracle *o = context;

    TALLY_TRY(reserve(o));
    TALLY_TRY(tally_hessian_product(o->f, at, o->s, v, product));
    if (o->clock) tally_spend(o->clock, 2 * o->gradient_seconds);
    return add_up(o, product);
}

/* ---- distributed work: the same items in every step ---- */

static tally_status distribute(void *context, tally_status (*work)(void *of, size_t i),
                               void *of, size_t count, const tally_span *spans,
                               tally_real *v)
{
    learner_oracle *o = context;

    if (!o->comm) {
        for (size_t i = 0; i < count; i++)
            TALLY_TRY(work(of, i));
        return TALLY_OK;
    }
    if (!o->work) TALLY_TRY(work_distribution_open(&o->work, o->comm, count, spans));
    work_distribution *d = o->work;
    const work_items items = {.work = work, .of = of, .distribution = d, .v = v};

    TALLY_TRY(work_replication_compute(&o->replication, o->comm, &items));
    const comm_purpose before = comm_usage_switch(o->comm, COMM_STATISTICS);

    TALLY_TRY(work_distribution_gather(d, o->replication.is_on, v));
    comm_usage_switch(o->comm, before);
    return TALLY_OK;
}

tally_oracle learner_oracle_for_rules(learner_oracle *o)
{
    return (tally_oracle){evaluate, hessian_product, distribute, o};
}
