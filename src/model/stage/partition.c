/* partition.c — divides the layers of a network among the stages of a pipeline.
 *
 *     1. blocks: the layers between two cuts, joined until each has weights
 *     2. B: the least cost of the slowest stage, by bisection
 *     3. among the divisions with no stage above B, the one with the least sum of squares
 *
 * Costs are counted, not measured, so every rank and every machine finds the same stages. */

#include "model/stage/partition.h"

#include "base/allocation.h"
#include "model/stage/cuts.h"
#include "model/tuning/tuning.h"

#include <assert.h>
#include <math.h>
#include <stdlib.h>

/* What a core computes in the time in which it moves a value to or from memory. */
static const double flops_per_value = 16;

enum { BISECTIONS = 60 };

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

/* ---- dividing the blocks ---- */

typedef struct blocks {
    size_t count;
    size_t *first; /* the first layer of each block, and the end of the last */
    double *sum;   /* the cost of the blocks before each */
    double *least; /* [i]: the least sum of squares for the blocks before i */
    size_t *from;  /* [stage][i]: where that stage begins if it ends before block i */
} blocks;

static size_t stages_needed(const blocks *b, double bound)
{
    size_t stages = 1;

    for (size_t first = 0, i = 0; i < b->count; i++) {
        if (b->sum[i + 1] - b->sum[i] > bound) return SIZE_MAX;
        if (b->sum[i + 1] - b->sum[first] <= bound) continue;
        first = i;
        stages++;
    }
    return stages;
}

static double least_bound(const blocks *b, size_t stages)
{
    double low = 0, high = b->sum[b->count];

    for (int i = 0; i < BISECTIONS; i++) {
        double middle = (low + high) / 2;

        *(stages_needed(b, middle) <= stages ? &high : &low) = middle;
    }
    return high;
}

/* Goes down, so that least[k] for k < i still holds the result for one stage less. */
static void add_stage(blocks *b, double bound, size_t *from)
{
    for (size_t i = b->count + 1; i-- > 0;) {
        b->least[i] = (double)INFINITY;
        for (size_t k = i; k-- > 0 && b->sum[i] - b->sum[k] <= bound;) {
            double cost = b->sum[i] - b->sum[k], squares = b->least[k] + cost * cost;

            if (!(squares < b->least[i])) continue;
            b->least[i] = squares;
            from[i] = k;
        }
    }
}

static void divide(net_partition *p, blocks *b, const tally_net *net, size_t rows,
                   bool recompute)
{
    const size_t width = b->count + 1;

    for (size_t i = 0; i < b->count; i++) {
        b->first[i + 1] = end_of_block(net, b->first[i]);
        net_stage s = stage_of(net, b->first[i], b->first[i + 1], rows, recompute);

        b->sum[i + 1] = b->sum[i] + s.forward + s.backward;
        b->least[i + 1] = (double)INFINITY;
    }
    const double bound = least_bound(b, p->count);

    for (size_t s = 0; s < p->count; s++)
        add_stage(b, bound, b->from + s * width);
    for (size_t s = p->count, end = b->count; s-- > 0;) {
        const size_t first = b->from[s * width + end];

        p->stages[s] = stage_of(net, b->first[first], b->first[end], rows, recompute);
        end = first;
    }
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
                                const tally_layout *trained, size_t stages, size_t rows,
                                bool recompute)
{
    const size_t count = net_partition_limit(net);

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
    TALLY_SCOPED_ARENA arena = {0};
    blocks b = {.count = count,
                .first = tally_arena_allocate(&arena, count + 1, sizeof *b.first),
                .sum = tally_arena_allocate(&arena, count + 1, sizeof *b.sum),
                .least = tally_arena_allocate(&arena, count + 1, sizeof *b.least),
                .from =
                    tally_arena_allocate(&arena, stages * (count + 1), sizeof *b.from)};

    p->stages = calloc(stages, sizeof *p->stages);
    p->ties = calloc(net->count + 1, sizeof *p->ties);
    if (arena.failed || !p->stages || !p->ties)
        return TALLY_FAIL(MEMORY, "no memory to divide %zu layers", net->count);
    divide(p, &b, net, rows, recompute);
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
