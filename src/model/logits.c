/* logits.c — the forward pass of a network in evaluation mode, without a loss. */

#include "model/logits.h"

#include "tally/layout.h"

#include "base/allocation.h"
#include "base/scalar.h"
#include "model/graphs.h"
#include "model/sparse/product.h"

/* Large batches are split so that no activation has more values than this. */
enum { ACTIVATION_MOST = 1 << 24 };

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
    tally_sparse_batch_close(&l->compressed);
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
    net_weights weights = {.input =
                               tally_net_takes_sparse(net) ? NET_SPARSE : NET_DENSE};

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

/* Packs as many of the texts as fit; returns how many.  *used <- their tokens. */
static size_t pack(const tally_logits *l, const tally_real *x, size_t count,
                   tally_real *tokens, size_t *used)
{
    const size_t width = l->net.source->features;
    size_t i = 0;

    for (*used = 0; i < count; i++, x += width) {
        const size_t length = tally_padded_length(x, width);

        if (*used + length > l->capacity) break;
        for (size_t k = 0; k < length; k++, ++*used) {
            tokens[*used] = x[k];
            tokens[l->capacity + *used] = (tally_real)k;
        }
    }
    return i;
}

static tally_status compute_texts(tally_logits *l, const tally_net *net,
                                  const tally_real *w, const tally_real *x,
                                  size_t count, tally_real *z)
{
    const size_t width = l->net.source->features,
                 capacity = tally_padded_capacity(width, count);

    if (capacity > l->capacity) TALLY_TRY(plan(l, net, capacity));
    TALLY_SCOPED tally_real *tokens = tally_allocate(2 * l->capacity, sizeof *tokens);
    tally_graph_pass pass = {.buffers = l->net.buffers, .weight = 1};

    if (!tokens) return TALLY_FAIL(MEMORY, "no memory for %zu tokens", l->capacity);
    pass.input[NET_SAMPLES] = tokens;
    pass.input[NET_POSITIONS] = tokens + l->capacity;
    pass.input[NET_WEIGHTS] = w;
    for (size_t first = 0; first < count; first += pass.count[1]) {
        pass.count[1] =
            pack(l, x + first * width, count - first, tokens, &pass.count[0]);
        pass.output[0] = z + first * net->layers[net->count - 1].out;
        TALLY_TRY(tally_graph_plan_run(l->plan, &pass));
    }
    return TALLY_OK;
}

/* The samples are `sparse`, or else `dense`. */
static tally_status compute_rows(tally_logits *l, const tally_real *w,
                                 const tally_sparse_batch *sparse,
                                 const tally_real *dense, size_t count, tally_real *z)
{
    const tally_net *net = tally_net_of(&l->net);
    const size_t batch = tally_min(count, largest_batch(net));

    if (batch > l->capacity) TALLY_TRY(plan(l, net, batch));
    for (size_t first = 0; first < count; first += batch) {
        tally_graph_pass pass = {.buffers = l->net.buffers, .weight = 1};
        tally_sparse_batch part;

        pass.count[0] = tally_min(count - first, batch);
        if (sparse) {
            part = tally_sparse_batch_slice(sparse, first, pass.count[0]);
            tally_sparse_bind(&pass, &part);
        } else {
            pass.input[NET_SAMPLES] = dense + first * l->net.source->features;
        }
        pass.input[NET_WEIGHTS] = w;
        pass.output[0] = z + first * net->layers[net->count - 1].out;
        TALLY_TRY(tally_graph_plan_run(l->plan, &pass));
    }
    return TALLY_OK;
}

tally_status tally_logits_compute_sparse(tally_logits *l, const tally_real *w,
                                         const tally_sparse_batch *x, tally_real *z)
{
    return compute_rows(l, w, x, NULL, x->count, z);
}

tally_status tally_logits_compute(tally_logits *l, const tally_real *w,
                                  const tally_real *x, size_t count, tally_real *z)
{
    const tally_net *net = tally_net_of(&l->net);

    if (!net || net->count == 0)
        return TALLY_FAIL(UNSUPPORTED, "the model has no layers");
    if (net->has_example_labels) return compute_texts(l, net, w, x, count, z);
    if (!tally_net_takes_sparse(net)) return compute_rows(l, w, NULL, x, count, z);
    const size_t features = l->net.source->features;

    TALLY_TRY(tally_sparse_batch_begin(&l->compressed, count));
    for (size_t i = 0; i < count; i++)
        TALLY_TRY(
            tally_sparse_batch_add_dense(&l->compressed, x + i * features, features));
    return tally_logits_compute_sparse(l, w, &l->compressed, z);
}
