/* net.c — a network as an objective: connects a data loader to the network's graphs.
 *
 *     samples -> data/loader.c -> batch -> hook -> graphs.c -> loss or derivative
 *
 * A request that exceeds the batch size runs as micro-batches, whose results add up.  The
 * loss and gradient graphs are planned when the network opens, the others on first use.
 * One thread at a time. */

#include "model/net.h"

#include "base/system/memory.h"
#include "model/graphs.h"
#include "model/hessian.h"
#include "model/loss/pairs.h"
#include "model/loss_scaling.h"
#include "model/precision/precision.h"
#include "model/sparse/working_set.h"
#include "model/tuning/tuning.h"

#include <limits.h>
#include <stdlib.h>
#include <string.h>

typedef struct network {
    tally_loader loader;
    tally_batch_hook hook;
    net_graphs graphs;
    net_scaling scaling;
} network;

/* For what modifies the samples, or differentiates by them. */
static tally_status use_dense_batches(tally_objective *f)
{
    network *n = f->inner;

    if (!n->graphs.is_sparse) return TALLY_OK;
    n->graphs.is_sparse = false;
    for (net_quantity i = 0; i < NET_QUANTITIES; i++)
        net_graphs_release(&n->graphs, i);
    tally_loader_close(&n->loader);
    return tally_loader_open(&n->loader, f->source, n->graphs.batch_size);
}

static tally_status run(tally_objective *f, tally_samples s, const net_call *call)
{
    network *n = f->inner;
    const bool training =
        call->quantity != NET_LOSS && call->quantity != NET_HESSIAN_PRODUCT_EVAL;
    const bool hooked = n->hook.apply && !call->direction;
    tally_batch batch = {0};

    if (hooked) TALLY_TRY(use_dense_batches(f));
    TALLY_TRY(tally_loader_begin(&n->loader, s, 1));
    for (size_t i = 0; !batch.is_last; i++) {
        TALLY_TRY(tally_loader_load(&n->loader, s, i, training, &batch));
        if (hooked)
            TALLY_TRY(n->hook.apply(n->hook.context, f, call->w, training, &batch));
        TALLY_TRY(net_graphs_run(&n->graphs, call, &batch, f->buffers));
    }
    return TALLY_OK;
}

/* With peers, a rank without samples must still take part in their sums. */
static bool is_empty(tally_samples s)
{
    return s.count == 0 && !s.peers;
}

static tally_status zero_gradient(const tally_objective *f, tally_real *g,
                                  tally_listener l)
{
    memset(g, 0, f->layout.length * sizeof *g);
    return tally_net_announce(&((const network *)f->inner)->graphs.net, l);
}

/* ---- the objective ---- */

static tally_status init(tally_objective *f, uint64_t seed, tally_real *w)
{
    network *n = f->inner;

    n->graphs.seed = seed;
    TALLY_TRY(tally_net_init(&n->graphs.net, seed, w, f->buffers));
    net_scaling_reset(&n->scaling, f->buffers);
    return TALLY_OK;
}

static tally_status prefetch(tally_objective *f, tally_samples s)
{
    return tally_loader_prefetch(&((network *)f->inner)->loader, s);
}

static tally_status backpropagate(tally_objective *f, const tally_real *w,
                                  tally_samples s, tally_real *g, tally_listener l,
                                  tally_score *score)
{
    return run(f, s, &(net_call){NET_GRADIENT, w, NULL, g, l, score});
}

static tally_status gradient(tally_objective *f, const tally_real *w, tally_samples s,
                             tally_real *g, tally_listener l, tally_score *score)
{
    network *n = f->inner;

    if (is_empty(s)) return zero_gradient(f, g, l);
    if (!net_scaling_is_on(&n->scaling)) return backpropagate(f, w, s, g, l, score);
    TALLY_TRY(net_scaling_gradient(&n->scaling, backpropagate, f, w, s, g, score));
    return tally_net_announce(&n->graphs.net, l);
}

static tally_status value(tally_objective *f, const tally_real *w, tally_samples s,
                          tally_score *score)
{
    tally_real loss;

    if (s.count == 0) return TALLY_OK;
    s.peers = NULL;
    return run(f, s, &(net_call){NET_LOSS, w, .result = &loss, .score = score});
}

static tally_status along(tally_objective *f, const tally_real *w, tally_samples s,
                          const tally_real *v, tally_real *product, double *slope)
{
    tally_real derivative = 0;
    const net_call call = {product ? NET_HESSIAN_PRODUCT : NET_DIRECTIONAL_DERIVATIVE,
                           w, v, .result = product ? product : &derivative};

    if (product) memset(product, 0, f->layout.length * sizeof *product);
    /* An unsupported layer fails on every rank, with or without samples. */
    TALLY_TRY(net_graphs_plan(&((network *)f->inner)->graphs, call.quantity));
    if (!is_empty(s)) TALLY_TRY(run(f, s, &call));
    if (slope) *slope = (double)derivative;
    return TALLY_OK;
}

tally_status tally_net_hessian_product_eval(tally_objective *f, const tally_real *w,
                                            tally_samples s, const tally_real *v,
                                            tally_real *product)
{
    memset(product, 0, f->layout.length * sizeof *product);
    if (s.count == 0) return TALLY_OK;
    s.peers = NULL;
    return run(f, s, &(net_call){NET_HESSIAN_PRODUCT_EVAL, w, v, .result = product});
}

static tally_cost cost(const tally_objective *f, tally_samples s)
{
    const network *n = f->inner;

    return tally_net_cost(&n->graphs.net, tally_request_size(&n->loader, s));
}

static void close_network(tally_objective *f)
{
    network *n = f->inner;

    if (!n) return;
    net_graphs_close(&n->graphs);
    tally_loader_close(&n->loader);
    net_scaling_close(&n->scaling);
    free(n);
}

static const tally_objective_ops ops = {
    .name = "net",
    .init = init,
    .gradient = gradient,
    .fetch = prefetch,
    .value = value,
    .cost = cost,
    .close = close_network,
    .along = along,
};

bool tally_is_net(const tally_objective *f)
{
    return f->ops == &ops;
}

const tally_layer *tally_net_layers(const tally_objective *f, size_t *count)
{
    const network *n = f->inner;

    *count = tally_is_net(f) ? n->graphs.net.count : 0;
    return tally_is_net(f) ? n->graphs.net.layers : NULL;
}

const tally_loss *tally_net_loss(const tally_objective *f)
{
    return &((const network *)f->inner)->graphs.loss;
}

const tally_net *tally_net_of(const tally_objective *f)
{
    return tally_is_net(f) ? &((const network *)f->inner)->graphs.net : NULL;
}

const tally_tensor *tally_net_table(const tally_objective *f)
{
    const network *n = f->inner;

    if (!tally_is_net(f) || !n->graphs.is_sparse || n->hook.apply ||
        net_scaling_is_on(&n->scaling))
        return NULL;
    return tally_layout_table(&f->layout);
}

net_graphs *tally_net_graphs(const tally_objective *f)
{
    return &((network *)f->inner)->graphs;
}

tally_loader *tally_net_loader(const tally_objective *f)
{
    return &((network *)f->inner)->loader;
}

/* ---- changing the batches ---- */

tally_status tally_net_augment(tally_objective *f, const char *spec,
                               tally_partners partners)
{
    network *n = f->inner;

    TALLY_TRY(use_dense_batches(f));
    TALLY_TRY(tally_loader_augment(&n->loader, spec, partners));
    if (!n->loader.augment.mixes) return TALLY_OK;
    n->graphs.soft_targets = true;
    net_graphs_release(&n->graphs, NET_GRADIENT);
    return net_graphs_plan(&n->graphs, NET_GRADIENT);
}

void tally_net_set_hook(tally_objective *f, tally_batch_hook hook)
{
    ((network *)f->inner)->hook = hook;
}

tally_status tally_net_input_gradient(tally_objective *f, const tally_real *w,
                                      bool training, tally_batch batch, tally_real *dx)
{
    const net_call call = {
        training ? NET_INPUT_GRADIENT_TRAIN : NET_INPUT_GRADIENT_EVAL, w, .result = dx};

    batch.index = 0; /* dx is overwritten, not added to */
    return net_graphs_run(&((network *)f->inner)->graphs, &call, &batch, f->buffers);
}

/* ---- further quantities ---- */

tally_status tally_net_batch_loss(tally_objective *f, const tally_real *w,
                                  tally_samples s, bool updates, tally_score *score)
{
    const net_quantity quantity = updates ? NET_UPDATING_LOSS : NET_BATCH_LOSS;
    tally_real loss;

    if (is_empty(s)) return TALLY_OK;
    return run(f, s, &(net_call){quantity, w, .result = &loss, .score = score});
}

tally_status tally_net_outputs(tally_objective *f, const tally_real *w, tally_samples s,
                               size_t layers, tally_real *y)
{
    network *n = f->inner;
    net_call call = {NET_OUTPUT, w, .result = y};
    tally_batch batch = {.is_last = s.count == 0};

    if (n->graphs.output_end != layers) net_graphs_release(&n->graphs, NET_OUTPUT);
    n->graphs.output_end = layers;
    s.peers = NULL;
    TALLY_TRY(tally_loader_begin(&n->loader, s, 1));
    for (size_t i = 0; !batch.is_last; i++) {
        TALLY_TRY(tally_loader_load(&n->loader, s, i, false, &batch));
        TALLY_TRY(net_graphs_run(&n->graphs, &call, &batch, f->buffers));
        call.result += (batch.position ? batch.examples : batch.samples.count) *
                       n->graphs.net.layers[layers - 1].out;
    }
    return TALLY_OK;
}

tally_status tally_net_use_features(tally_objective *f, size_t layers,
                                    const tally_source *features, size_t batch)
{
    network *n = f->inner;

    for (net_quantity i = 0; i < NET_QUANTITIES; i++)
        net_graphs_release(&n->graphs, i);
    n->graphs.net.cached = layers;
    n->graphs.batch_size = batch;
    tally_loader_close(&n->loader);
    return tally_loader_open(&n->loader, features, batch);
}

bool tally_net_quantizes(const tally_objective *f)
{
    const net_graphs *n = tally_is_net(f) ? tally_net_graphs(f) : NULL;

    return n && !n->net.tuning && !n->is_sparse && !n->partition.count &&
           (n->precision.ops->round || n->precision.ops->compute == TALLY_COMPUTE_BF16);
}

tally_status tally_net_quantization(tally_objective *f, const tally_real *w,
                                    tally_samples s, struct tally_quantization *q)
{
    network *n = f->inner;
    size_t bytes = 0;

    TALLY_TRY(net_graphs_measure_quantization(&n->graphs, &bytes));
    if (bytes == 0 || s.count == 0) return TALLY_OK;
    if (net_scaling_is_on(&n->scaling))
        s.weight *= (double)f->buffers[n->scaling.first + SCALING_SCALE];
    tally_status status =
        run(f, s, &(net_call){NET_QUANTIZATION, w, .result = (tally_real *)q});

    net_graphs_release(&n->graphs, NET_QUANTIZATION);
    return status;
}

/* ---- blockwise gradients (forward_gradient.h) ---- */

static net_quantity blockwise_quantity(const net_graphs *graphs)
{
    return graphs->blockwise.forward ? NET_FORWARD_GRADIENT : NET_LOCAL_GRADIENT;
}

tally_status tally_net_plan_blockwise(tally_objective *f, const tally_blockwise *how)
{
    net_graphs *graphs = &((network *)f->inner)->graphs;

    if (graphs->net.packed_length || graphs->net.tuning)
        return TALLY_FAIL(UNSUPPORTED,
                          "gradients by blocks of layers do not work with frozen "
                          "tensors, JSON Lines or labeled text; use --estimator exact");
    TALLY_TRY(use_dense_batches(f));
    graphs->blockwise = *how;
    TALLY_TRY(net_graphs_plan(graphs, blockwise_quantity(graphs)));
    net_graphs_release(graphs, NET_GRADIENT);
    return tally_heads_draw(&graphs->heads, how->seed);
}

tally_status tally_net_blockwise_gradient(tally_objective *f, const tally_real *w,
                                          tally_samples s, tally_real *g,
                                          tally_listener l, tally_score *score)
{
    const network *n = f->inner;

    if (is_empty(s)) return zero_gradient(f, g, l);
    return run(f, s, &(net_call){blockwise_quantity(&n->graphs), w, NULL, g, l, score});
}

/* ---- opening ---- */

static tally_status open_network(tally_objective *f, const net_options *o)
{
    const size_t batch = o->batch;
    network *n = calloc(1, sizeof *n);

    if (!n) return TALLY_FAIL(MEMORY, "no memory for model %s", o->model);
    f->inner = n;
    if (batch < 1 || batch > INT_MAX)
        return TALLY_FAIL(OPTION, "batch size %zu is not in [1, %d]", batch, INT_MAX);
    net_graphs *graphs = &n->graphs;

    graphs->net = (tally_net){.layout = &f->layout, .kept = &f->kept};
    graphs->batch_size = tally_loader_capacity(f->source, batch);
    graphs->is_packed = tally_sequences_of(f->source) != NULL;
    graphs->classes = f->source->classes;
    graphs->recompute = o->recompute;
    TALLY_TRY(tally_loss_open(&graphs->loss, o->loss));
    TALLY_TRY(
        net_pairs_open(&graphs->pairs, &graphs->loss, f->source, graphs->batch_size));
    TALLY_TRY(tally_precision_open(&graphs->precision, o->precision));
    TALLY_TRY(tally_net_build(&graphs->net, o->model, f->source));
    TALLY_TRY(tally_tuning_open(&graphs->net, o));
    TALLY_TRY(tally_tuning_place(&graphs->net, &f->layout));
    TALLY_TRY(net_graphs_split(graphs, &f->layout, &o->split));
    TALLY_TRY(tally_tuning_lay_out(&graphs->net));
    graphs->is_sparse = tally_net_takes_sparse(&graphs->net);
    if (o->split.describes) return TALLY_OK;
    TALLY_TRY(tally_tuning_allocate(&graphs->net));
    if (!graphs->is_sparse) /* a table may be sharded */
        TALLY_TRY(tally_memory_check((double)f->layout.length * sizeof(tally_real),
                                     "the %.1f million weights of the model",
                                     1e-6 * (double)f->layout.length));
    TALLY_TRY(net_scaling_open(&n->scaling, graphs->precision.ops->loss_scale,
                               graphs->precision.options, &f->kept));
    TALLY_TRY(graphs->is_sparse ? tally_loader_open_sparse(&n->loader, f->source, batch)
                                : tally_loader_open(&n->loader, f->source, batch));
    TALLY_TRY(tally_net_allocate_buffers(&graphs->net, &f->buffers));
    net_scaling_reset(&n->scaling, f->buffers);
    if (o->is_inference) return TALLY_OK;
    TALLY_TRY(net_graphs_plan(graphs, graphs->is_sparse ? NET_GRADIENT_FROM_SUMS
                                                        : NET_GRADIENT));
    return net_graphs_plan(graphs, NET_LOSS);
}

tally_status tally_net_open_with(tally_objective *f, const net_options *o)
{
    *f = (tally_objective){.ops = &ops, .source = o->source, .classifies = true};
    tally_status status = open_network(f, o);

    if (status != TALLY_OK) tally_objective_close(f);
    return status;
}

tally_status tally_net_open_in(tally_objective *f, const char *precision,
                               const char *model, const char *loss,
                               const tally_source *s, size_t batch)
{
    return tally_net_open_with(f, &(net_options){model, loss, precision, s, batch});
}

tally_status tally_net_open(tally_objective *f, const char *model, const char *loss,
                            const tally_source *s, size_t batch)
{
    return tally_net_open_in(f, "float", model, loss, s, batch);
}
