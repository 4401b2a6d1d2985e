/* partition.c — divides the layers of a network among the stages of a pipeline.
 *
 *     1. blocks: the layers between two cuts, joined until each has weights
 *     2. stages: consecutive blocks, by their cost (base/shares/cut.c)
 *
 * Costs are counted, not measured, so every rank and every machine finds the same stages. */

#include "model/stage/partition.h"

#include "base/allocation.h"
#include "base/shares/shares.h"
#include "model/stage/cuts.h"
#include "model/tuning/tuning.h"

#include <assert.h>
#include <stdlib.h>

/* What a core computes in the time in which it moves a value to or from memory. */
static const double flops_per_value = 16;

static bool has_weights(const tally_net *net, size_t first, size_t end)
{
    while (first < end && net->layers[first].tensors == 0)
        first++;
    return first < end;
}

/* Layers without weights stay with those before them, with which they are often fused. */
static size_t end_of_block(const tally_net *net, size_t first)
{
    size_t end = tally_net_next_cut(net, first);

    while (end < net->count) {
        size_t next = tally_net_next_cut(net, end);

        if (has_weights(net, first, end) && has_weights(net, end, next)) break;
        end = next;
    }
    return end;
}

size_t net_partition_limit(const tally_net *net)
{
    size_t count = 0;

    for (size_t i = 0; i < net->count; i = end_of_block(net, i))
        count++;
    return count;
}

/* A layer's `flops` are those of three products, one of them in the forward pass, and
 * one for the gradient of its weights.  The output layer is not recomputed. */
static void add_layer(const tally_net *net, size_t i, size_t rows, bool recompute,
                      net_stage *s)
{
    const tally_layer *l = &net->layers[i];
    const double product = l->ops->flops ? l->ops->flops(l, rows) / 3 : 0;
    const double values = (double)rows * ((double)l->in + (double)l->out);
    const size_t weight = l->tensors ? l->first_tensor + 1 : l->shared;
    const bool is_frozen = weight && net_is_frozen(net, weight - 1);
    const double forward = product + flops_per_value * values;

    s->weights += l->span.count;
    for (size_t k = l->first_tensor; k < l->first_tensor + l->tensors; k++)
        if (net_is_frozen(net, k))
            s->frozen += tally_shape_values(&net->tuning->tensors[k].frozen.shape);
    s->forward += forward;
    if (!tally_net_trains_before(net, i + 1)) return;
    s->backward += 2 * forward - (is_frozen ? product : 0) +
                   3 * flops_per_value * (double)l->span.count;
    if (recompute && i + 1 < net->count) s->backward += forward;
}

static net_stage stage_of(const tally_net *net, size_t first, size_t end, size_t rows,
                          bool recompute)
{
    net_stage s = {.first = first, .end = end};

    for (size_t i = first; i < end; i++)
        add_layer(net, i, rows, recompute, &s);
    return s;
}

static tally_status divide(net_partition *p, const tally_net *net, const char *shares,
                           size_t rows, bool recompute)
{
    TALLY_SCOPED_ARENA arena = {0};
    size_t *first_layer =
        tally_arena_allocate(&arena, p->limit + 1, sizeof *first_layer);
    size_t *first_block =
        tally_arena_allocate(&arena, p->count + 1, sizeof *first_block);
    double *sums = tally_arena_allocate(&arena, p->limit + 1, sizeof *sums);
    double *speeds =
        shares ? tally_arena_allocate(&arena, p->count, sizeof *speeds) : NULL;

    TALLY_TRY(tally_arena_check(&arena, "the costs of %zu layers", net->count));
    if (shares) tally_shares_parse(shares, speeds);
    for (size_t i = 0; i < p->limit; i++) {
        first_layer[i + 1] = end_of_block(net, first_layer[i]);
        net_stage s =
            stage_of(net, first_layer[i], first_layer[i + 1], rows, recompute);

        sums[i + 1] = sums[i] + s.forward + s.backward;
    }
    TALLY_TRY(tally_shares_cut(sums, p->limit, speeds, p->count, first_block));
    for (size_t s = 0; s < p->count; s++)
        p->stages[s] = stage_of(net, first_layer[first_block[s]],
                                first_layer[first_block[s + 1]], rows, recompute);
    return TALLY_OK;
}

/* ---- tied tensors ---- */

static void add_tie(net_partition *p, const tally_net *net, size_t tensor,
                    size_t reader)
{
    net_tie tie = {tensor, net->layout->tensors[tensor].span.count, reader, reader};

    while (net->layers[p->stages[tie.owner].first].first_tensor > tensor)
        tie.owner--;
    for (size_t i = 0; i < p->tie_count; i++)
        if (p->ties[i].tensor == tensor && p->ties[i].reader == reader) return;
    if (tie.owner != reader && tie.count > 0) p->ties[p->tie_count++] = tie;
}

static void find_ties(net_partition *p, const tally_net *net)
{
    for (size_t s = 1; s < p->count; s++)
        for (size_t i = p->stages[s].first; i < p->stages[s].end; i++)
            if (net->layers[i].shared) add_tie(p, net, net->layers[i].shared - 1, s);
}

tally_status net_partition_open(net_partition *p, const tally_net *net,
                                const tally_layout *trained, const net_split *split,
                                size_t rows, bool recompute)
{
    const size_t stages = split->stages, count = net_partition_limit(net);

    *p = (net_partition){.count = stages, .limit = count};
    assert(stages > 0);
    if (stages > count)
        return TALLY_FAIL(OPTION,
                          "--pipeline %zu: this model has only %zu block%s with "
                          "weights, and a stage needs at least one; use fewer stages",
                          stages, count, count == 1 ? "" : "s");
    for (const tally_tensor *t = trained->tensors;
         t < trained->tensors + trained->count; t++)
        TALLY_TRY(
            tally_layout_add(&p->model, t->name, t->kind, t->dimensions, t->shape));
    p->stages = calloc(stages, sizeof *p->stages);
    p->ties = calloc(net->count + 1, sizeof *p->ties);
    if (!p->stages || !p->ties)
        return TALLY_FAIL(MEMORY, "no memory to divide %zu layers", net->count);
    TALLY_TRY(divide(p, net, split->shares, rows, recompute));
    find_ties(p, net);
    return TALLY_OK;
}

void net_partition_close(net_partition *p)
{
    free(p->stages);
    free(p->ties);
    tally_layout_close(&p->model);
    *p = (net_partition){0};
}
