/* cost.c — which rank updates which layers.
 *
 * Contiguous blocks, so that only the cuts between blocks need messages; the heaviest
 * block is as light as can be.  Costs are counted, not timed: every rank finds the same
 * blocks.  Layer 1 of a graph is n_0 / h times as heavy as
 * the others. */

#include "base/shares/shares.h"
#include "train/admm/admm.h"
#include "train/common/stages/cut.h"
#include "train/nap.h"

#include <math.h>

/* What is beside the products, in operations of a product that takes as long: of each
 * value of n × out about 5 ns (measured at widths of 100, 300 and 1000), and of each
 * value of the last z the iterations of Newton. */
static const double elementwise = 1000, newton = 9000;

double admm_layer_flops(const admm_options *o, const admm_shape *s, size_t index,
                        size_t n)
{
    double product = 2 * (double)n * (double)s->in * (double)s->out;
    double gram = 2 * (double)n * (double)n * (double)s->out;
    double rest = (elementwise + (s->last ? newton : 0)) * (double)n * (double)s->out;

    const double size = (double)admm_preconditioner_size(o, s->in);

    rest += 2 * size * (double)s->out;
    if (index > 1 && size > 0)
        rest += 2 * size * (double)(n + s->in) / (double)o->refresh;
    if (index > 1) return 4 * product + rest;
    return product + (gram < product && !o->precondition ? gram : product) + rest;
}

/* The ranks of a team have equal shares of the rows, so the slowest decides. */
static tally_status read_group_speeds(const admm *a, const char *shares, double *speeds)
{
    const size_t ranks = tally_shares_parse(shares, NULL);
    TALLY_SCOPED double *of_rank = tally_allocate(ranks, sizeof *of_rank);

    if (!of_rank) return TALLY_FAIL(MEMORY, "no memory for %zu speeds", ranks);
    if (ranks != (size_t)a->comm->size)
        return TALLY_FAIL(
            OPTION,
            "--pipeline-shares %.200s: expected a positive number for each of %d ranks, or none",
            shares, a->comm->size);
    tally_shares_parse(shares, of_rank);
    for (int group = 0; group < a->groups; group++) {
        const tally_span team = admm_group_ranks(a->comm->size, a->groups, group);
        const int min_size = a->comm->size / a->groups;

        speeds[group] = HUGE_VAL;
        for (int p = (int)team.first; p < (int)(team.first + team.count); p++)
            speeds[group] =
                fmin(speeds[group], of_rank[tally_nodes_rank_at(a->rank_order, p)]);
        speeds[group] *= (double)team.count / min_size;
    }
    return TALLY_OK;
}

tally_status admm_partition(const admm *a, const char *shares, admm_shape *shapes,
                            size_t count, size_t n)
{
    const bool has_speeds = tally_shares_parse(shares, NULL) > 0;
    double costs[ADMM_LAYERS_MOST] = {0}, speeds[ADMM_LAYERS_MOST] = {0};
    size_t first[ADMM_LAYERS_MOST + 1];

    for (size_t i = 0; i < count; i++)
        costs[i] = admm_layer_flops(a->o, &shapes[i], i + 1, n);
    if (has_speeds) TALLY_TRY(read_group_speeds(a, shares, speeds));
    TALLY_TRY(
        stage_cut(costs, count, has_speeds ? speeds : NULL, (size_t)a->groups, first));
    for (int group = 0; group < a->groups; group++)
        for (size_t i = first[group]; i < first[group + 1]; i++)
            shapes[i].owner = group;
    return TALLY_OK;
}

/* A clock that stops while the rank encodes, waits or decodes. */
static double compute_clock(const admm *a)
{
    return tally_now(a->comm) - a->spent.encode - a->spent.wait - a->spent.decode;
}

void admm_spend(admm *a, double flops)
{
    tally_spend(a->comm, flops / a->o->flops);
    if (!(a->o->nap_flops > 0)) return;
    a->nap_end += flops / a->o->nap_flops;
    trainer_nap(a->comm, fmax(a->nap_end - compute_clock(a), 0));
}

static void charge_sweeps(admm *a)
{
    for (size_t i = 0; i < a->count; i++) {
        const admm_layer *l = &a->layers[i];
        const admm_shape shape = {
            .in = l->in, .out = l->out, .last = i + 1 == a->count};

        admm_spend(a,
                   a->method->sweeps * admm_layer_flops(a->o, &shape, l->index, a->n));
    }
}

/* Between iterations a->nap_end is relative, so the work after the last nap shortens the next one.
 * A long stall shortens no more than one iteration. */
tally_status admm_iterate(admm *a, uint64_t iteration)
{
    a->nap_end += compute_clock(a);
    const double begin = a->nap_end;

    TALLY_TRY(a->method->iterate(a, iteration));
    if (a->method->sequential) charge_sweeps(a);
    const double due = a->nap_end - begin, late = compute_clock(a) - a->nap_end;

    a->is_late = due > 0 && late > due;
    a->nap_end = -fmin(late, due);
    return TALLY_OK;
}
