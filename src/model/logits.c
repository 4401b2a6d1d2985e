/* logits.c — the forward pass of a network in evaluation mode, without a loss. */

#include "model/logits.h"

#include "model/graphs.h"

/* Large batches are split so that no activation has more values than this. */
enum { ACTIVATION_MOST = 1 << 26 };

tally_status tally_logits_open(tally_logits *l, net_options o)
{
    /* An objective needs a loss; this one accepts any output, and is never computed. */
    o.loss = "squared";
    o.batch = 1;
    o.is_inference = true;
    return tally_net_open_with(&l->net, &o);
}

void tally_logits_close(tally_logits *l)
{
    tally_graph_plan_close(l->plan);
    tally_graph_close(l->graph);
    tally_objective_close(&l->net);
    *l = (tally_logits){0};
}

static size_t largest_batch(const tally_net *net)
{
    size_t widest = 1;

    for (size_t i = 0; i < net->count; i++)
        if (net->layers[i].out > widest) widest = net->layers[i].out;
    return widest < ACTIVATION_MOST ? ACTIVATION_MOST / widest : 1;
}

static tally_status plan(tally_logits *l, const tally_net *net, size_t batch)
{
    const tally_precision *precision = &tally_net_graphs(&l->net)->precision;
    net_weights weights = {0};

    tally_graph_plan_close(l->plan);
    tally_graph_close(l->graph);
    l->plan = NULL;
    l->capacity = 0;
    tally_graph *g = l->graph = tally_graph_open(TALLY_EVALUATES);
    if (!g) return TALLY_FAIL(MEMORY, "no memory for a graph");
    tally_graph_compute_in(g, precision->ops->compute);
    if (precision->ops->round)
        tally_graph_round_by(g, precision->ops->round, precision->options);
    tally_output(g, tally_net_nodes(net, g, false, &weights), 0, 0);
    tally_net_weights_close(&weights);
    TALLY_TRY(tally_graph_plan_open(&l->plan, g, batch));
    l->capacity = batch;
    return TALLY_OK;
}

tally_status tally_logits_compute(tally_logits *l, const tally_real *w,
                                  const tally_real *x, size_t count, tally_real *z)
{
    size_t layer_count;
    const tally_layer *layers = tally_net_layers(&l->net, &layer_count);

    if (layer_count == 0) return TALLY_FAIL(UNSUPPORTED, "the model has no layers");
    const size_t most = largest_batch(layers->net), batch = count < most ? count : most;

    if (batch > l->capacity) TALLY_TRY(plan(l, layers->net, batch));
    for (size_t first = 0; first < count; first += batch) {
        tally_graph_pass pass = {.buffers = l->net.buffers, .weight = 1};

        pass.count[0] = count - first < batch ? count - first : batch;
        pass.input[NET_SAMPLES] = x + first * l->net.source->features;
        pass.input[NET_WEIGHTS] = w;
        pass.output[0] = z + first * layers[layer_count - 1].out;
        TALLY_TRY(tally_graph_plan_run(l->plan, &pass));
    }
    return TALLY_OK;
}
