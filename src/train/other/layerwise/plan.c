/* plan.c — reads a network as a chain of dense layers, and cuts it into stages. */

#include "base/declaration.h"
#include "base/scalar.h"
#include "base/shares/shares.h"
#include "model/net.h"
#include "train/common/stages/cut.h"
#include "train/other/layerwise/layerwise.h"

#include <string.h>

enum { MAX_BATCH = 2048 };

/* The work beside the matrix multiplications, in their FLOPs: for each input and output value,
 * and for each entry of the Gram matrix. */
static const double value_flops = 100, gram_flops = 1500;

static bool is_activation(const tally_layer *l)
{
    static const char *const names[] = {
#define LAYER(name)
#define ACTIVATION(name) #name,
#include "model/layer/list.def"
#undef ACTIVATION
#undef LAYER
    };

    for (size_t i = 0; i < sizeof names / sizeof *names; i++)
        if (strcmp(l->ops->about.name, names[i]) == 0)
            return l->ops->backward && !l->ops->flat;
    return false;
}

static tally_status add_layer(layerwise_plan *plan, const tally_layer *l)
{
    layerwise_layer *last = plan->count ? &plan->layers[plan->count - 1] : NULL;

    if (tally_provides(&l->ops->about, NULL, "fully_connected"))
        plan->layers[plan->count++] =
            (layerwise_layer){.dense = l, .in = l->in, .out = l->out};
    else if (last && !last->activation && is_activation(l))
        last->activation = l;
    else
        return TALLY_FAIL(
            UNSUPPORTED,
            "trainer layerwise cannot train layer %s: expected dense layers, "
            "each with at most one differentiable activation; use --model mlp",
            l->name);
    return TALLY_OK;
}

static void measure_layer(layerwise_plan *plan, size_t i)
{
    layerwise_layer *l = &plan->layers[i];
    const double n = (double)plan->batch, values = n * (double)(l->in + l->out);
    const double product = 2 * n * (double)l->in * (double)l->out;

    l->lag = 2 * (size_t)plan->options->delay * (plan->count - 1 - i);
    l->state = (tally_span){plan->state_length,
                            LAYERWISE_SCALARS + (l->lag + 1) * plan->batch * l->out};
    l->forward_flops = product + value_flops * values;
    l->backward_flops = (1 + (i > 0) + (l->lag > 0)) * product +
                        (2 * n + value_flops) * values + (2 * n + gram_flops) * n * n;
    plan->state_length += l->state.count;
    plan->max_in = tally_max(plan->max_in, l->in);
    plan->max_out = tally_max(plan->max_out, l->out);
}

static tally_status check_batches(const layerwise_plan *plan,
                                  const tally_source *source)
{
    if (source->labels > 1)
        return TALLY_FAIL(UNSUPPORTED,
                          "trainer layerwise supports one label per sample, not %zu",
                          source->labels);
    if (plan->batch < 2 || plan->batch > MAX_BATCH)
        return TALLY_FAIL(
            OPTION,
            "trainer layerwise solves a linear system for each batch, and "
            "needs 2 to %d samples in it, not %zu; use --batch-size 64",
            MAX_BATCH, plan->batch);
    return TALLY_OK;
}

static tally_status cut(layerwise_plan *plan)
{
    const size_t given = tally_shares_parse(plan->shares, NULL);
    TALLY_SCOPED double *speeds = tally_allocate(2 * given, sizeof *speeds);
    TALLY_SCOPED double *costs = tally_allocate(plan->count, sizeof *costs);

    if (!costs || !speeds)
        return TALLY_FAIL(MEMORY, "no memory for %zu layers", plan->count);
    for (size_t i = 0; i < plan->count; i++)
        costs[i] = plan->layers[i].forward_flops + plan->layers[i].backward_flops;
    if (given) tally_shares_parse(plan->shares, speeds + given);
    for (size_t s = 0; s < given; s++)
        speeds[s] =
            speeds[given + (size_t)tally_nodes_rank_at(plan->rank_order, (int)s)];
    return stage_cut(costs, plan->count, given >= plan->stages ? speeds : NULL,
                     plan->stages, plan->first);
}

tally_status layerwise_plan_open(layerwise_plan *plan, tally_arena *arena,
                                 const tally_objective *net, int ranks)
{
    size_t count;
    const tally_layer *layers = tally_net_layers(net, &count);

    plan->layers = tally_arena_allocate(arena, count, sizeof *plan->layers);
    plan->first = tally_arena_allocate(arena, count + 1, sizeof *plan->first);
    TALLY_TRY(tally_arena_check(arena, "%zu layers", count));
    for (size_t i = 0; i < count; i++)
        TALLY_TRY(add_layer(plan, &layers[i]));
    TALLY_TRY(check_batches(plan, net->source));
    for (size_t i = 0; i < plan->count; i++)
        measure_layer(plan, i);
    plan->stages = tally_min((size_t)ranks, plan->count);
    return cut(plan);
}

/* Gradients are rounded at random, so that small ones are right on average. */
layerwise_link layerwise_plan_link(const layerwise_plan *plan, size_t i)
{
    static const unsigned bits[] = {2, 4, 8, 0}; /* of LAYERWISE_BITS_WORDS */
    const layerwise_layer *l = &plan->layers[i];
    const stage_quantizer q = {plan->batch, l->out, bits[plan->options->bits]};
    layerwise_link link;

    link.activations = (stage_boundary){
        .quantizer = q, .depth = l->lag + 1, .header_bytes = sizeof(bool)};
    link.gradients = (stage_boundary){.quantizer = q,
                                      .depth = l->lag - l[1].lag + 1,
                                      .header_bytes = sizeof(layerwise_report)};
    link.gradients.quantizer.stochastic = true;
    return link;
}
