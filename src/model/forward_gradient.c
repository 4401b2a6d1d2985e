/* forward_gradient.c — blockwise gradients: local losses and forward gradients.
 *
 *     h[b] = block[b](h[b-1]),  z = h[B]
 *     L[B] = loss(z, label),  L[b] = loss(R[b] h[b] / sqrt(length of h[b]), label)
 *     dw <- dL[b]/dw                           for the weights w of block b
 *     dw <- sum over samples of c <u, dy/dw>   forward: c is L[b]'s derivative along u
 *
 * Ren et al. 2022, arXiv:2210.03310 (blocks, patches, groups).  No gradient crosses a
 * block boundary.  Without local losses the network is one block.
 *
 * A model may bring learned heads, as LocalMixer does: classifiers whose output no layer
 * reads.  They end its blocks, and get their exact gradient, as does what follows the last
 * one.  In other models each weight matrix begins a block, and the heads R are fixed and
 * random: Mostafa, Ramesh and Cauwenberghs, Deep supervised learning using local errors,
 * 2017, arXiv:1711.06756.
 *
 * With patch or group losses, each part p of h has a derivative of its own,
 *
 *     c[p] = <dL/dh[p], derivative of h[p] along u>
 *
 * which only the units that feed p use.  The variance then grows with the size of a part
 * instead of the layer. */

#include "model/forward_gradient.h"

#include "base/allocation.h"
#include "graph/graph.h"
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

/* The layers [first, end). */
typedef struct block {
    size_t first, end;
} block;

/* Their tensors, as indices into net_weights. */
static tally_span tensors_of(const work *k, block b)
{
    tally_span s = {0, 0};

    for (size_t i = 0; i < k->w->count; i++) {
        s.first += k->w->layer[i] < b.first;
        s.count += k->w->layer[i] >= b.first && k->w->layer[i] < b.end;
    }
    return s;
}

static tally_node *batch_loss(const work *k, tally_node *each)
{
    return tally_mul(k->g, tally_weight(k->g), tally_sum_over(k->g, each, TALLY_ALL));
}

static void backpropagate(const work *k, tally_node *each, block b)
{
    const tally_span s = tensors_of(k, b);

    if (s.count > 0)
        tally_gradient(k->g, batch_loss(k, each), NULL, s.count, k->w->node + s.first,
                       k->dw + s.first);
}

static bool is_head(const tally_net *net, size_t i)
{
    for (size_t j = i + 1; j < net->count; j++)
        if (net->layers[j].reads[0] == i + 1 || net->layers[j].reads[1] == i + 1)
            return false;
    return i + 1 < net->count && net->layers[i].tensors > 0 &&
           net->layers[i].out == net->layers[net->count - 1].out;
}

/* The output of a block as patches × groups × channels of a group. */
typedef struct parts {
    size_t patches, groups; /* 0: the block has one derivative for each sample */
    unsigned shared;        /* the axes along which a derivative is shared */
} parts;

enum {
    PATCH_AXIS = TALLY_SIZE(1),
    GROUP_AXIS = TALLY_SIZE(2),
    UNIT_AXIS = TALLY_SIZE(3)
};

/* c, batch × patches × groups × 1, where a shared axis has the size 1. */
static tally_node *part_derivatives(const work *k, tally_node *each, block b, parts p)
{
    tally_node *h = k->w->y[b.end], *dh;
    const size_t units = tally_shape_values(&h->shape) / (p.patches * p.groups);
    tally_node *moved =
        tally_activity_derivative(k->g, h, b.end - b.first, k->w->perturbed + b.first);

    tally_gradient(k->g, batch_loss(k, each), NULL, 1, &h, &dh);
    moved = tally_reshape(k->g, tally_mul(k->g, dh, moved),
                          tally_rows_of(3, (size_t[]){p.patches, p.groups, units}));
    return tally_sum_over(k->g, moved, p.shared | UNIT_AXIS);
}

/* c, in a shape that tally_activity_gradient takes for the layer that a perturbs. */
static tally_node *derivative_for(const work *k, tally_node *c, const net_activity *a,
                                  block b, parts p)
{
    if (!p.patches) return c;
    /* An output without the axis of groups feeds all groups of its patch. */
    if (a->y->shape.count < k->w->y[b.end]->shape.count)
        c = tally_sum_over(k->g, c, GROUP_AXIS);
    return tally_spread(k->g, c, tally_rows_of(3, (size_t[]){p.patches, p.groups, 1}));
}

static void forward_gradient(const work *k, tally_node *each, block b, parts p)
{
    tally_node *c =
        p.patches ? part_derivatives(k, each, b, p)
                  : tally_mul(k->g, tally_weight(k->g),
                              tally_activity_derivative(k->g, each, b.end - b.first,
                                                        k->w->perturbed + b.first));

    for (size_t i = b.first; i < b.end && !k->g->status; i++) {
        const tally_span s = tensors_of(k, (block){i, i + 1});
        const net_activity *a = &k->w->perturbed[i];

        if (s.count == 0) continue;
        while (!a->y) /* the batch norm after it is perturbed instead */
            a++;
        if (is_head(k->net, i)) /* of another loss: its gradient is 0 */
            backpropagate(k, each, (block){i, i + 1});
        else
            tally_activity_gradient(k->g, a, derivative_for(k, c, a, b, p), s.count,
                                    k->w->node + s.first, k->dw + s.first);
    }
}

static void train(const work *k, tally_node *each, block b, parts p)
{
    if (k->g->status || tensors_of(k, b).count == 0) return;
    if (k->how->forward)
        forward_gradient(k, each, b, p);
    else
        backpropagate(k, each, b);
}

/* ---- blocks with learned heads ---- */

/* The model's own axes, which its layers keep apart. */
static parts model_parts(const work *k, const tally_shape *h)
{
    if (k->how->losses < TALLY_LOSSES_PATCH || h->count < 3) return (parts){0};
    return (parts){h->size[1], h->count > 3 ? h->size[2] : 1,
                   k->how->losses == TALLY_LOSSES_PATCH ? GROUP_AXIS : 0};
}

/* last: the last head. */
static void derive_with_heads(const work *k, tally_node *z, size_t last)
{
    tally_node *each = sample_loss(k, z);

    if (k->how->losses == TALLY_LOSSES_NONE) {
        train(k, each, (block){0, last + 1}, (parts){0});
    } else {
        for (size_t first = 0, head = 0; head <= last; head++) {
            if (!is_head(k->net, head)) continue;
            tally_node *local =
                sample_loss(k, tally_reshape(k->g, k->w->y[head + 1], z->shape));

            backpropagate(k, local, (block){head, head + 1});
            train(k, local, (block){first, head},
                  model_parts(k, &k->w->y[head]->shape));
            first = head + 1;
        }
    }
    backpropagate(k, each, (block){last + 1, k->net->count});
}

/* ---- blocks with fixed heads ---- */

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

/* The parts of local_loss, if only elementwise layers follow the block's one perturbation. */
static parts local_parts(const work *k, block b)
{
    const tally_shape *h = &k->w->y[b.end]->shape;
    const size_t channels = h->size[h->count - 1];
    const size_t positions = tally_shape_values(h) / channels;
    const size_t groups = k->how->groups < channels ? k->how->groups : channels;
    bool is_perturbed = false;

    for (size_t i = b.first; i < b.end; i++) {
        if (is_perturbed && !k->net->layers[i].ops->in_place) return (parts){0};
        is_perturbed = is_perturbed || k->w->perturbed[i].y;
    }
    if (k->how->losses == TALLY_LOSSES_PATCH) return (parts){positions, 1, 0};
    if (k->how->losses == TALLY_LOSSES_GROUP && channels % groups == 0)
        return (parts){positions, groups, PATCH_AXIS};
    return (parts){0};
}

static void derive_with_fixed_heads(const work *k, tally_node *z)
{
    block b = {begin_of(k, k->net->count), k->net->count};

    train(k, sample_loss(k, z), b, (parts){0});
    while (b.first > 0) {
        b = (block){begin_of(k, b.first), b.first};
        train(k, local_loss(k, k->w->y[b.end], z->shape.size[1]), b, local_parts(k, b));
    }
}

/* ---- all blocks ---- */

static void derive(const work *k, tally_node *z)
{
    size_t end = k->net->count;

    while (end > 0 && !is_head(k->net, end - 1))
        end--;
    if (end > 0)
        derive_with_heads(k, z, end - 1);
    else
        derive_with_fixed_heads(k, z);
    for (size_t i = k->w->count; i-- > 0 && !k->g->status;)
        tally_output(k->g, k->dw[i], 0, k->w->offset[i]);
}

void tally_blockwise_nodes(tally_graph *g, const tally_blockwise *how,
                           const tally_net *net, const net_weights *w,
                           const tally_loss *loss, tally_node *z, tally_node *target,
                           net_heads *heads)
{
    TALLY_SCOPED tally_node **dw = net_allocate_nodes(g, w->count + 1);

    if (dw) derive(&(work){g, how, net, w, loss, target, dw, heads}, z);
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
