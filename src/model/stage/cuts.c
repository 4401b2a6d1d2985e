/* cuts.c — where a network can be cut, and a network of the layers between two cuts. */

#include "model/stage/cuts.h"

#include "base/allocation.h"
#include "graph/recompute.h"
#include "model/tuning/tuning.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

/* The earliest activation that a layer reads.  0: the samples; i + 1: that of layer i. */
static size_t earliest_input(const tally_layer *l)
{
    return l->also.count > 0 && l->reads[1] < l->reads[0] ? l->reads[1] : l->reads[0];
}

size_t tally_net_next_cut(const tally_net *net, size_t i)
{
    size_t cut = i + 1;

    for (size_t k = cut; k < net->count; k++)
        if (earliest_input(&net->layers[k]) < cut) cut = k + 1;
    return cut < net->count && net->layers[cut].from.set > 1 ? net->count : cut;
}

bool tally_net_is_of_other_stage(const tally_net *net, const char *tensor)
{
    for (size_t i = 0; i < net->count; i++) {
        size_t length = strlen(net->layers[i].name);

        if (strncmp(tensor, net->layers[i].name, length) == 0 && tensor[length] == '.')
            return !net_holds_layer(net, i);
    }
    return false;
}

bool tally_net_trains_before(const tally_net *net, size_t i)
{
    const size_t end =
        i < net->count ? net->layers[i].first_tensor : net->layout->count;

    for (size_t k = 0; k < end; k++)
        if (!net_is_frozen(net, k) || net->tuning->tensors[k].is_adapted) return true;
    return false;
}

void tally_net_recompute(const tally_net *net, tally_graph *g, const net_weights *w)
{
    TALLY_SCOPED tally_node **cuts = net_allocate_nodes(g, net->count + 1);
    size_t count = 0;

    if (!cuts) return;
    for (size_t i = net->before; i < net->count - net->after;) {
        i = tally_net_next_cut(net, i);
        cuts[count++] = w->y[i];
    }
    tally_graph_recompute(g, cuts, count);
}

/* Moves `own` to `all`, and leaves the tensors [first, end) in it. */
static tally_status keep_tensors(tally_layout *own, tally_layout *all, size_t first,
                                 size_t end)
{
    *all = *own;
    *own = (tally_layout){0};
    for (size_t i = 0; i < all->count; i++) {
        tally_tensor *t = &all->tensors[i];

        t->span = (tally_span){0};
        if (i < first || i >= end) continue;
        TALLY_TRY(tally_layout_add_like(own, t));
        t->span = own->tensors[i - first].span;
    }
    all->length = own->length;
    return TALLY_OK;
}

tally_tensor *tally_net_tied_tensor(const tally_net *net, size_t i)
{
    const size_t shared = net->layers[i].shared;

    if (!shared || net_is_frozen(net, shared - 1)) return NULL;
    for (size_t k = net->before; k < i; k++)
        if (net->layers[k].shared == shared) return NULL;
    tally_tensor *t = &net->layout->tensors[shared - 1];

    return t->span.count == 0 ? t : NULL;
}

static void place_tied_tensors(tally_net *net)
{
    for (size_t i = net->before; i < net->count - net->after; i++) {
        tally_tensor *t = tally_net_tied_tensor(net, i);

        if (!t) continue;
        const tally_shape shape = tally_shape_of(t->dimensions, t->shape);

        t->span.first = net->tied_length;
        net->tied_length += tally_shape_values(&shape);
    }
}

/* With frozen tensors, net->layout already lists all tensors. */
static tally_status keep_weights(tally_net *net, tally_layout *trained, size_t first,
                                 size_t end)
{
    if (!net->tuning) {
        net->layout = &net->all_weights;
        return keep_tensors(trained, net->layout, first, end);
    }
    for (size_t i = 0; i < net->layout->count; i++)
        net->layout->tensors[i].span = (tally_span){0};
    return tally_tuning_place(net, trained);
}

tally_status tally_net_keep_layers(tally_net *net, tally_layout *trained, size_t first,
                                   size_t end)
{
    assert(first < end && end <= net->count);
    const tally_layer *from = &net->layers[first], *last = &net->layers[end - 1];
    const size_t offset = from->span.first;

    net->before = first;
    net->after = net->count - end;
    for (size_t i = 0; i < net->count; i++) {
        tally_layer *l = &net->layers[i];

        l->layout = &net->all_weights;
        l->kept = &net->all_buffers;
        l->span = net_holds_layer(net, i)
                      ? (tally_span){l->span.first - offset, l->span.count}
                      : (tally_span){0};
    }
    TALLY_TRY(keep_weights(net, trained, from->first_tensor,
                           last->first_tensor + last->tensors));
    TALLY_TRY(keep_tensors(net->kept, &net->all_buffers, from->first_buffer,
                           last->first_buffer + last->buffers));
    place_tied_tensors(net);
    return TALLY_OK;
}
