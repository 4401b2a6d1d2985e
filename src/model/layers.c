/* layers.c — the layers of a network, and their forward pass as a graph.
 *
 * tally_net_add appends a layer while a model is built.  tally_net_nodes adds all
 * layers to a graph, once for each graph that is needed. */

#include "base/rows/row_set.h"
#include "base/text.h"
#include "data/sequences.h"
#include "graph/graph.h"
#include "model/activity_perturbation.h"
#include "model/model.h"
#include "model/net.h"
#include "model/pretrained/pretrained.h"
#include "model/sparse/product.h"
#include "model/tuning/tuning.h"

#include <assert.h>
#include <math.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* index 0: the samples; i + 1: the output of layer i. */
static const tally_shape *shape_at(const tally_net *net, size_t index)
{
    return index ? &net->layers[index - 1].to : &net->samples;
}

/* A multi-channel image stays a flat vector, unless the first layer takes images: then
 * it is permuted to channels-last. */
static void use_channels_last(tally_net *net, const char *spec)
{
    const size_t *channels_first = net->channels_first.size;
    size_t length = strcspn(spec, ":");
    const tally_about *about;

    for (size_t i = 0; (about = tally_family_at(&tally_layer_family, i)); i++)
        if (strlen(about->name) == length && strncmp(about->name, spec, length) == 0 &&
            ((const tally_layer_ops *)about)->takes_pictures)
            net->samples = tally_rows_of(
                3, (size_t[]){channels_first[2], channels_first[3], channels_first[1]});
}

tally_status tally_net_add(tally_net *net, const char *spec)
{
    tally_layer *grown = realloc(net->layers, (net->count + 1) * sizeof *net->layers);
    size_t number = 1, length = strcspn(spec, ":"), index = net->count;

    if (!grown) return TALLY_FAIL(MEMORY, "no memory for layer %s", spec);
    net->layers = grown;
    if (index == 0 && net->channels_first.count > 0) use_channels_last(net, spec);
    for (size_t i = 0; i < net->count; i++) {
        const char *name = grown[i].ops->about.name;

        number += strlen(name) == length && strncmp(name, spec, length) == 0;
    }
    grown[net->count++] = (tally_layer){
        .from = *shape_at(net, index), .kept = net->kept, .net = net, .reads = {index}};
    return tally_layer_make(&grown[index], spec, number, net->layout);
}

tally_status tally_net_addf(tally_net *net, const char *format, ...)
{
    char spec[640];
    va_list arguments;

    va_start(arguments, format);
    vsnprintf(spec, sizeof spec, format, arguments);
    va_end(arguments);
    return tally_net_add(net, spec);
}

size_t tally_net_image_side(const tally_net *net)
{
    const bool is_first = net->count == 0 && net->channels_first.count > 0;
    const tally_shape *s = is_first ? &net->channels_first : shape_at(net, net->count);
    const size_t *sides = s->size + (is_first ? 2 : 1);

    return s->count != 4 ? 0 : sides[0] < sides[1] ? sides[0] : sides[1];
}

tally_status tally_layer_reads(tally_layer *l, const char *name)
{
    const tally_net *net = l->net;
    const char *nearest = NULL;

    for (size_t i = 0; net && &net->layers[i] != l; i++) {
        if (strcmp(net->layers[i].name, name) != 0) continue;
        l->reads[1] = i + 1;
        l->also = net->layers[i].to;
        return TALLY_OK;
    }
    for (size_t i = 0; net && &net->layers[i] != l; i++)
        tally_text_nearer(name, net->layers[i].name, &nearest);
    if (nearest)
        return TALLY_FAIL(OPTION,
                          "layer %s: there is no layer %s before it; did you "
                          "mean %s?",
                          l->name, name, nearest);
    return TALLY_FAIL(OPTION, "layer %s: there is no layer %s before it", l->name,
                      name);
}

tally_status tally_layer_shares(tally_layer *l, const char *name, const char *tensor,
                                const tally_tensor **t)
{
    char whole[2 * TALLY_NAME_MOST];
    const tally_layer *of = NULL;

    for (size_t i = 0; l->net && &l->net->layers[i] != l; i++)
        if (strcmp(l->net->layers[i].name, name) == 0) of = &l->net->layers[i];
    snprintf(whole, sizeof whole, "%s.%s", name, tensor);
    for (size_t i = 0; of && !tally_layer_has_callbacks(of) && i < of->tensors; i++) {
        *t = &l->layout->tensors[of->first_tensor + i];
        l->shared = of->first_tensor + i + 1;
        if (strcmp((*t)->name, whole) == 0) return TALLY_OK;
    }
    return TALLY_FAIL(OPTION, "layer %s: no earlier layer has a tensor %s to share",
                      l->name, whole);
}

/* Whether only the next layer reads the output of layer i. */
static bool is_read_once(const tally_net *net, size_t i)
{
    for (size_t k = i + 2; k < net->count; k++)
        for (size_t r = 0; r < 2; r++)
            if (net->layers[k].reads[r] == i + 1) return false;
    return net->layers[i + 1].reads[0] == i + 1;
}

/* A single-channel image is height × width × 1; other samples are vectors. */
static tally_shape shape_of_samples(const tally_source *s)
{
    if (tally_source_is_padded(s)) return tally_rows_of(1, &(size_t){1});
    if (s->shape[0] == 1 && s->shape[1] * s->shape[2] == s->features)
        return tally_rows_of(3, (size_t[]){s->shape[1], s->shape[2], 1});
    return tally_rows_of(1, &s->features);
}

tally_status tally_net_build(tally_net *net, const char *model, const tally_source *s)
{
    const tally_sequences *packed = tally_sequences_of(s);
    const tally_sparse_source *sparse = tally_sparse_source_of(s);
    const tally_about *about;
    void *options;

    net->samples = shape_of_samples(s);
    net->labels = s->labels ? s->labels : 1;
    net->mean_entries = sparse ? sparse->mean_entries : (double)s->features;
    net->packed_length = packed ? packed->length : 0;
    net->longest = packed ? packed->longest : 0;
    net->has_example_labels = tally_source_is_padded(s);
    if (net->has_example_labels) net->packed_length = net->longest = s->features;
    if (s->shape[0] > 1 && s->shape[0] * s->shape[1] * s->shape[2] == s->features)
        net->channels_first = tally_rows_of(3, s->shape);
    TALLY_TRY(tally_family_open(&tally_model_family, model, &about, &options));
    tally_status status =
        ((const tally_model_ops *)about)->build(options, net, s->features, s->classes);
    tally_options_close(about, options);
    TALLY_TRY(status);
    size_t width = net->count ? net->layers[net->count - 1].out : s->features,
           wanted = s->classes * net->labels;

    if (net->has_example_labels && shape_at(net, net->count)->set != 2)
        return TALLY_FAIL(
            MISMATCH,
            "model %.300s does not classify texts; name a published one, such as --model distilbert/distilbert-base-uncased",
            model);
    if (width != wanted)
        return TALLY_FAIL(MISMATCH, "model %.300s ends with %zu output%s, expected %zu",
                          model, width, tally_text_plural(width), wanted);
    return TALLY_OK;
}

bool tally_net_takes_sparse(const tally_net *net)
{
    if (!tally_layout_table(net->layout) || net->tuning || net->before || net->after ||
        net->packed_length || net->layers[0].tensors == 0)
        return false;
    for (size_t i = 1; i < net->count; i++)
        if (net->layers[i].shared || net->layers[i].reads[0] == 0 ||
            tally_layer_has_callbacks(&net->layers[i]))
            return false;
    return true;
}

void tally_net_close(tally_net *net)
{
    for (size_t i = 0; i < net->count; i++)
        tally_layer_close(&net->layers[i]);
    free(net->layers);
    free(net->decoder);
    tally_tuning_close(net->tuning);
    tally_pretrained_close(net->pretrained);
    tally_layout_close(&net->all_weights);
    tally_layout_close(&net->all_buffers);
}

tally_status tally_net_allocate_buffers(const tally_net *net, tally_real **buffers)
{
    *buffers = tally_allocate(net->kept->length, sizeof **buffers);
    if (!*buffers)
        return TALLY_FAIL(MEMORY, "no memory for %zu buffer values", net->kept->length);
    for (size_t i = 0; i < net->count; i++)
        tally_layer_fill_buffers(&net->layers[i], *buffers);
    return TALLY_OK;
}

tally_status tally_net_init(const tally_net *net, uint64_t seed, tally_real *w,
                            tally_real *buffers)
{
    const bool loads = net->pretrained && net->pretrained->files.count > 0;

    memset(w, 0, net->layout->length * sizeof *w);
    for (size_t i = 0; i < net->count; i++) {
        const tally_layer *layer = &net->layers[i];

        if (!net_holds_layer(net, i)) continue;
        if (layer->ops->init && !loads && !net->tuning)
            TALLY_TRY(layer->ops->init(layer, seed, w));
        tally_layer_fill_buffers(layer, buffers);
    }
    if (loads) {
        tally_pretrained_load(net->pretrained, net->layout, seed, w);
        tally_pretrained_load(net->pretrained, net->kept, seed, buffers);
    }
    return net->tuning ? tally_tuning_init(net, seed, w) : TALLY_OK;
}

tally_graph_pass net_pass_of(const tally_batch *batch, tally_real *buffers,
                             uint64_t seed)
{
    tally_graph_pass pass = {.buffers = buffers,
                             .classes = batch->label,
                             .adds = batch->index > 0,
                             .weight = batch->samples.weight,
                             .rows = batch->samples.rows,
                             .seed = seed,
                             .step = batch->samples.step};

    pass.count[0] = batch->samples.count;
    pass.count[1] = batch->examples;
    pass.input[NET_SAMPLES] = batch->x;
    pass.input[NET_TARGETS] = batch->target;
    pass.input[NET_POSITIONS] = batch->position;
    tally_sparse_bind(&pass, batch->sparse);
    return pass;
}

tally_status tally_net_announce(const tally_net *net, tally_listener l)
{
    for (size_t i = net->count; i-- > 0 && l.ready;)
        if (net->layers[i].span.count > 0)
            TALLY_TRY(l.ready(l.context, net->layers[i].span));
    return TALLY_OK;
}

/* A text classifier's head has a row per example.  A language model's skips the tokens without a
 * label (output_loss.c). */
static size_t rows_of_layer(const tally_net *net, size_t i, tally_batch_size size)
{
    if (net->has_example_labels)
        return net->layers[i].to.set > net->samples.set ? size.examples : size.rows;
    return i + 1 == net->count ? size.counted : size.rows;
}

/* Attention reads the length of packed examples from its network. */
static double flops_at_length(tally_layer l, size_t rows, size_t length)
{
    tally_net net = *l.net;

    net.longest = length;
    l.net = &net;
    return l.ops->flops(&l, rows);
}

/* Weights are read twice and the gradient is written once; each layer reads x, writes
 * y, reads both again, reads dy and writes dx. */
tally_cost tally_net_cost(const tally_net *net, tally_batch_size size)
{
    double flops = 0, values = 3 * (double)net->layout->length;

    for (size_t i = 0; i < net->count; i++) {
        const tally_layer *l = &net->layers[i];
        const size_t rows = rows_of_layer(net, i, size);

        if (!net_holds_layer(net, i) || i < net->cached) continue;
        /* Frozen weights have no gradient, which is one multiplication of three. */
        if (l->ops->flops)
            flops += (size.length ? flops_at_length(*l, rows, size.length)
                                  : l->ops->flops(l, rows)) *
                     (l->tensors && net_is_frozen(net, l->first_tensor) ? 2.0 / 3 : 1);
        values += 3 * (double)rows * ((double)l->in + (double)l->out);
    }
    if (tally_net_takes_sparse(
            net)) { /* zeros and their rows of the table are not read */
        const double features = (double)net->layers[0].in, rows = (double)size.rows;

        values -= 3 * rows * (features - net->mean_entries);
        values -= 3 * fmax(features - rows * net->mean_entries, 0) *
                  (double)net->layers[0].out;
    }
    return (tally_cost){flops, values * (double)sizeof(tally_real)};
}

/* ---- the forward pass ---- */

void tally_net_weights_close(net_weights *w)
{
    free(w->node);
    free(w->offset);
    free(w->layer);
    free(w->y);
    free(w->perturbed);
}

tally_node **net_allocate_nodes(tally_graph *g, size_t count)
{
    tally_node **nodes = tally_allocate(count, sizeof(tally_node *));

    if (!nodes) tally_graph_refuse(g, TALLY_MEMORY, "no memory for %zu tensors", count);
    return nodes;
}

static tally_node *add_weights(tally_graph *g, net_weights *w, size_t offset,
                               tally_shape shape)
{
    tally_node *node = tally_input(g, NET_WEIGHTS, offset - w->skipped, shape);

    w->node[w->count] = node;
    w->offset[w->count++] = offset - w->skipped;
    return node;
}

static tally_shape shape_of(const tally_tensor *t)
{
    return tally_shape_of(t->dimensions, t->shape);
}

static tally_node *frozen(const tally_net *net, tally_graph *g, size_t i)
{
    return tally_apply(g, &tally_op_frozen, &net->tuning->tensors[i].frozen, 0, NULL);
}

/* Tensor i of the layout: trained, frozen, or frozen with an adapter. */
static tally_node *add_tensor(const tally_net *net, tally_graph *g, net_weights *w,
                              size_t i)
{
    const tally_tensor *t = &net->layout->tensors[i];
    tally_shape a, b;

    if (!net_is_frozen(net, i)) return add_weights(g, w, t->span.first, shape_of(t));
    const tally_tuned_tensor *tuned = &net->tuning->tensors[i];
    const tally_low_rank *adapter = &net->tuning->low_rank;
    tally_node *x[3] = {frozen(net, g, i)};

    if (!tuned->is_adapted) return x[0];
    tally_tuning_adapter_shapes(net, i, &a, &b);
    x[1] = add_weights(g, w, tuned->a, a);
    x[2] = add_weights(g, w, tuned->a + tally_shape_values(&a), b);
    if (t->dimensions > 2) { /* a convolution has no kernel for the two factors */
        tally_node *update =
            tally_times(g, tally_matmul(g, x[2], x[1]), adapter->scale);

        return tally_add(g, x[0], tally_reshape(g, update, shape_of(t)));
    }
    return tally_apply(g, &tally_op_adapted,
                       &(tally_adapted_options){adapter->scale, 1 - adapter->dropout},
                       3, x);
}

static tally_node *define(const tally_layer *l, tally_graph *g, tally_node *const *x,
                          net_weights *weights)
{
    tally_node *w[TALLY_LAYER_TENSORS_MOST + TALLY_LAYER_BUFFERS_MOST + 1];
    char names[2][TALLY_SHAPE_TEXT];

    if (!l->ops->define)
        return tally_graph_refuse(g, TALLY_UNSUPPORTED,
                                  "forward and backward give only a first derivative; "
                                  "higher-order derivatives need define");
    assert(l->tensors <= TALLY_LAYER_TENSORS_MOST);
    for (size_t i = 0; i < l->tensors; i++)
        w[i] = add_tensor(l->net, g, weights, l->first_tensor + i);
    for (size_t i = 0; i < l->buffers; i++) {
        const tally_tensor *t = &l->kept->tensors[l->first_buffer + i];

        w[l->tensors + i] = tally_buffer(g, t->span.first, shape_of(t));
    }
    if (l->shared && net_is_frozen(l->net, l->shared - 1)) {
        w[l->tensors + l->buffers] = frozen(l->net, g, l->shared - 1);
    } else if (l->shared) {
        const tally_tensor *t = &l->layout->tensors[l->shared - 1];

        w[l->tensors + l->buffers] = tally_input(
            g, t->span.count ? NET_WEIGHTS : NET_TIED, t->span.first, shape_of(t));
    }
    const tally_mode mode = g->mode;

    if (net_keeps_statistics(l)) g->mode = TALLY_EVALUATES;
    tally_node *y = l->ops->define(l, g, x, w);

    g->mode = mode;

    if (!g->status && !tally_shape_equal(&y->shape, &l->to))
        tally_graph_refuse(g, TALLY_MISMATCH, "define returns shape %s, expected %s",
                           tally_shape_print(&y->shape, names[0]),
                           tally_shape_print(&l->to, names[1]));
    return y;
}

static tally_node *compute(const tally_layer *l, tally_graph *g, tally_node *x,
                           net_weights *weights)
{
    tally_node *w = NULL;

    if (l->span.count > 0)
        w = add_weights(g, weights, l->span.first, tally_shape_of(1, &l->span.count));
    return tally_layer_apply(g, l, x, w);
}

/* Callbacks give only a first derivative, and multiply only in tally_real. */
static bool runs_callbacks(const tally_layer *l, const tally_graph *g,
                           const net_weights *w)
{
    return tally_layer_has_callbacks(l) && !g->higher_order &&
           !(l->ops->multiplies && tally_graph_reduces_precision(g)) &&
           !((w->prefers_define || l->net->tuning) && l->ops->define);
}

static tally_node *read_samples(const tally_net *net, tally_graph *g, tally_node *x)
{
    bool permutes = net->channels_first.count > 0 && net->samples.count == 4;
    const tally_shape shape = permutes ? net->channels_first : net->samples;

    x = x ? tally_reshape(g, x, shape) : tally_input(g, NET_SAMPLES, 0, shape);
    return permutes ? tally_permute(g, x, (size_t[]){0, 2, 3, 1}) : x;
}

/* The first layer, if the samples are not dense. */
static tally_node *read_table(const tally_net *net, tally_graph *g, net_weights *w)
{
    tally_node *sums;

    if (w->input == NET_SUMS) {
        w->skipped = net->layout->tensors[0].span.count;
        sums = w->y[0] = tally_input(g, NET_SAMPLES, 0, net->layers[0].to);
    } else {
        sums = tally_sparse_product(g, add_tensor(net, g, w, 0));
    }
    return tally_add(g, sums, add_tensor(net, g, w, 1));
}

static bool open_weights(const tally_net *net, net_weights *w)
{
    size_t most = 2 * net->layout->count + 1; /* an adapter has two tensors */

    *w = (net_weights){.perturbs = w->perturbs,
                       .prefers_define = w->prefers_define,
                       .reads = w->reads,
                       .input = w->input,
                       .node = calloc(most, sizeof(tally_node *)),
                       .offset = calloc(most, sizeof *w->offset),
                       .layer = calloc(most, sizeof *w->layer),
                       .y = calloc(net->count + 1, sizeof(tally_node *)),
                       .perturbed = calloc(net->count + 1, sizeof *w->perturbed)};
    return w->node && w->offset && w->layer && w->y && w->perturbed;
}

/* Perturbs y, the output of layer i, with random signs.  Values that a following ReLU
 * sets to 0 are left out: their gradient is 0, and their noise would only add
 * variance. */
static tally_node *perturb(const tally_net *net, tally_graph *g, size_t i,
                           tally_node *y, net_activity *a)
{
    const tally_layer *next = &net->layers[i + 1];
    tally_node *one = tally_spread(g, tally_constant(g, 1), y->shape);
    tally_node *u = tally_plus(g, tally_mask(g, one, 0.5, 1), -1);

    if (i + 1 < net->count && is_read_once(net, i) && next->ops->slope &&
        !(next->ops->slope(next) > 0))
        u = tally_mul(g, u, tally_positive(g, y));
    return tally_activity_perturb(g, a, y, u);
}

/* Whether the next layer normalizes the output of layer i by batch statistics, and is
 * perturbed in its place: before it, a sample's perturbation would reach all losses. */
static bool precedes_batch_norm(const tally_net *net, size_t i)
{
    return i + 1 < net->count && net->layers[i + 1].buffers > 0 &&
           net->layers[i + 1].tensors > 0 && is_read_once(net, i);
}

/* A pipeline stage, or a head on cached features, starts at an input.
 * The layers before it have been defined only so
 * that its dropout masks have the numbers that they have in the whole network. */
static void begin_at(const tally_net *net, size_t layer, tally_graph *g, net_weights *w)
{
    w->y[layer] = tally_input(g, NET_SAMPLES, 0, *shape_at(net, layer));
    w->count = g->target_count = 0;
}

tally_node *tally_net_nodes(const tally_net *net, tally_graph *g, bool exact,
                            net_weights *w)
{
    char prefix[TALLY_NAME_MOST + 8];

    if (!open_weights(net, w))
        return tally_graph_refuse(g, TALLY_MEMORY, "no memory for %zu layers",
                                  net->count);
    g->higher_order = exact;
    w->y[0] = read_samples(net, g, w->reads);
    for (size_t i = 0, known = 0; i < net->count - net->after; i++, known = w->count) {
        const tally_layer *l = &net->layers[i];
        tally_node *const *x = w->y, **y = &w->y[i + 1];

        snprintf(prefix, sizeof prefix, "layer %s", l->name);
        tally_graph_name(g, prefix);
        if (i == 0 && w->input != NET_DENSE)
            *y = read_table(net, g, w);
        else if (runs_callbacks(l, g, w))
            *y = compute(l, g, x[l->reads[0]], w);
        else
            *y = define(l, g, (tally_node *[]){x[l->reads[0]], x[l->reads[1]]}, w);
        for (size_t k = known; k < w->count; k++)
            w->layer[k] = i;
        if (w->perturbs && known < w->count && !precedes_batch_norm(net, i))
            *y = perturb(net, g, i, *y, &w->perturbed[i]);
        if (i + 1 == net->before || i + 1 == net->cached) begin_at(net, i + 1, g, w);
    }
    tally_graph_name(g, NULL);
    tally_graph_fuse(g);
    return w->y[net->count - net->after];
}
