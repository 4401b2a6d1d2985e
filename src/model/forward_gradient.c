/* forward_gradient.c — blockwise gradients: local losses and forward gradients.
 *
 *     h[b] = block[b](h[b-1]),  z = h[B]
 *     L[B] = loss(z, label),  L[b] = loss(R[b] h[b] / sqrt(length of h[b]), label)
 *     dw <- dL[b]/dw                           for the weights w of block b
 *     dw <- sum over samples of c <u, dy/dw>   forward: c is L[b]'s derivative along u
 *
 * Ren et al. 2022, arXiv:2210.03310 (blocks, patches, groups).  The heads R are fixed
 * and random, so that only the model is trained: Mostafa, Ramesh and Cauwenberghs, Deep
 * supervised learning using local errors, 2017, arXiv:1711.06756.  No gradient crosses
 * a block boundary.  Without local losses the network is one block. */

#include "model/forward_gradient.h"

#include "kernels/random/random.h"
#include "model/activity_perturbation.h"

#include <math.h>
#include <stdlib.h>

typedef struct work {
    tally_graph *g;
    const tally_blockwise *how;
    const tally_net *net;
    const net_weights *w;
    const tally_loss *loss;
    tally_node *target, **dw;
    net_heads *heads;
} work;

/* ---- per-sample losses: batch × 1 ---- */

/* z: (batch × positions) × classes.  Returns the mean loss over each sample's
 * positions. */
static tally_node *sample_loss(const work *k, tally_node *z)
{
    size_t positions = z->shape.size[0];
    tally_node *each = tally_loss_rows(k->g, k->loss, z, k->target);

    each = tally_reshape(k->g, each, tally_rows_of(1, &positions));
    return tally_times(k->g, tally_sum_over(k->g, each, TALLY_LAST),
                       1 / (double)positions);
}

/* R x / sqrt(features): the logits of a fixed random head.  x: positions × features. */
static tally_node *local_head(const work *k, tally_node *x, size_t classes)
{
    size_t features = x->shape.size[1];
    tally_node *r = tally_input(k->g, NET_HEADS, k->heads->length,
                                tally_shape_of(2, (size_t[]){classes, features}));

    k->heads->length += classes * features;
    return tally_times(k->g, tally_matmul_nt(k->g, x, r), 1 / sqrt((double)features));
}

/* The local loss of the output h of a block. */
static tally_node *local_loss(const work *k, tally_node *h, size_t classes)
{
    const size_t last = h->shape.count - 1, channels = h->shape.size[last];
    size_t parts = k->how->losses == TALLY_LOSSES_GROUP ? k->how->groups : 1;
    size_t positions = k->target->shape.size[0];
    tally_node *sum = NULL;

    if (k->how->losses == TALLY_LOSSES_PATCH)
        positions = tally_shape_values(&h->shape) / channels;
    if (parts > channels) parts = channels;
    for (size_t i = 0; i < parts; i++) {
        tally_span s = tally_shard(channels, (int)i, (int)parts);
        tally_node *x = parts > 1 ? tally_slice(k->g, h, last, s.first, s.count) : h;
        size_t features = tally_shape_values(&x->shape) / positions;
        tally_shape rows = tally_rows_of(1, &features);

        rows.size[0] = positions;
        tally_node *each =
            sample_loss(k, local_head(k, tally_reshape(k->g, x, rows), classes));
        sum = sum ? tally_add(k->g, sum, each) : each;
    }
    return tally_times(k->g, sum, 1 / (double)parts);
}

/* ---- gradients of one block ---- */

/* The weights [first, end) of net_weights, which belong to one block. */
typedef struct block {
    size_t first, end;
} block;

static void backpropagate(const work *k, tally_node *each, block b)
{
    tally_node *loss = tally_sum_over(k->g, each, TALLY_ALL);

    tally_gradient(k->g, tally_mul(k->g, tally_weight(k->g), loss), NULL,
                   b.end - b.first, k->w->node + b.first, k->dw + b.first);
}

static void forward_gradient(const work *k, tally_node *each, block b)
{
    const size_t *layer = k->w->layer;
    const net_activity *a = k->w->perturbed + layer[b.first];
    size_t count = layer[b.end - 1] + 1 - layer[b.first];
    tally_node *derivative = tally_mul(k->g, tally_weight(k->g),
                                       tally_activity_derivative(k->g, each, count, a));

    for (size_t i = b.first, next; i < b.end; i = next) {
        for (next = i; next < b.end && layer[next] == layer[i];)
            next++;
        tally_activity_gradient(k->g, &k->w->perturbed[layer[i]], derivative, next - i,
                                k->w->node + i, k->dw + i);
    }
}

/* ---- all blocks ---- */

static bool has_matrix(const tally_layer *l)
{
    for (size_t i = 0; i < l->tensors; i++)
        if (l->layout->tensors[l->first_tensor + i].kind == TALLY_WEIGHT) return true;
    return false;
}

/* The first layer of the block that ends before layer `end`. */
static size_t begin_of(const work *k, size_t end)
{
    size_t first = end;

    if (k->how->losses == TALLY_LOSSES_NONE) return 0;
    while (first > 0 && !has_matrix(&k->net->layers[--first])) {
    }
    for (size_t i = 0; i < first; i++)
        if (has_matrix(&k->net->layers[i])) return first;
    return 0; /* layers before the first weight matrix join its block */
}

static void derive(const work *k, tally_node *z)
{
    size_t classes = z->shape.size[1], left = k->w->count;

    for (size_t end = k->net->count, first; end > 0 && left > 0; end = first) {
        block b = {left, left};
        tally_node *each = end == k->net->count ? sample_loss(k, z)
                                                : local_loss(k, k->w->y[end], classes);

        first = begin_of(k, end);
        while (b.first > 0 && k->w->layer[b.first - 1] >= first)
            b.first--;
        left = b.first;
        if (b.first < b.end)
            (k->how->forward ? forward_gradient : backpropagate)(k, each, b);
    }
    for (size_t i = k->w->count; i-- > 0;)
        tally_output(k->g, k->dw[i], 0, k->w->offset[i]);
}

void tally_blockwise_nodes(tally_graph *g, const tally_blockwise *how,
                           const tally_net *net, const net_weights *w,
                           const tally_loss *loss, tally_node *z, tally_node *target,
                           net_heads *heads)
{
    work k = {g, how, net, w, loss, target, NULL, heads};

    k.dw = calloc(w->count + 1, sizeof(tally_node *));
    if (k.dw)
        derive(&k, z);
    else
        tally_graph_refuse(g, TALLY_MEMORY, "no memory for %zu tensors", w->count);
    free(k.dw);
}

tally_status tally_heads_draw(net_heads *heads, uint64_t seed)
{
    heads->at = tally_allocate(heads->length, sizeof *heads->at);
    if (!heads->at)
        return TALLY_FAIL(MEMORY,
                          "no memory for the %zu weights of the local loss heads",
                          heads->length);
    for (size_t i = 0; i < heads->length; i += 2) {
        double pair[2];

        tally_random_normal(seed, TALLY_FOR_HEADS, 0, i / 2, pair);
        for (size_t k = 0; k < 2 && i + k < heads->length; k++)
            heads->at[i + k] = (tally_real)pair[k];
    }
    return TALLY_OK;
}
