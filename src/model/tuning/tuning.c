/* tuning.c — the flat vector of a network with frozen tensors, and its initial values.
 *
 *     all tensors    embedding1.weight  attention1.q_proj.weight  ...
 *     flat vector                       attention1.q_proj.lora_A, attention1.q_proj.lora_B  ...
 *
 * Optimizers, exchanges and checkpoints see only the flat vector. */

#include "model/tuning/tuning.h"

#include "base/system/mapped_files.h"
#include "model/layer/init.h"

#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* The columns of a tensor as a matrix: a convolution has its kernels as rows. */
static size_t fan_in(const tally_tensor *t)
{
    const tally_shape row = tally_shape_of(t->dimensions - 1, t->shape + 1);

    return tally_shape_values(&row);
}

void tally_tuning_adapter_shapes(const tally_net *net, size_t tensor, tally_shape *a,
                                 tally_shape *b)
{
    const tally_tensor *w = &net->layout->tensors[tensor];
    const size_t rank = net->tuning->low_rank.rank;

    *a = tally_shape_of(2, (size_t[]){rank, fan_in(w)});
    *b = tally_shape_of(2, (size_t[]){w->shape[0], rank});
}

/* ---- the layout ---- */

tally_status tally_layout_add_like(tally_layout *to, const tally_tensor *t)
{
    TALLY_TRY(tally_layout_add(to, t->name, t->kind, t->dimensions, t->shape));
    to->tensors[to->count - 1].decays = t->decays;
    return TALLY_OK;
}

static tally_status add_adapter(const tally_net *net, size_t i, tally_layout *trained)
{
    const char *weight = net->layout->tensors[i].name;
    const int length = (int)(strlen(weight) - strlen("weight"));
    char name[2 * TALLY_NAME_MOST];
    tally_shape shape[2];

    tally_tuning_adapter_shapes(net, i, &shape[0], &shape[1]);
    net->tuning->tensors[i].a = trained->length;
    for (size_t k = 0; k < 2; k++) {
        snprintf(name, sizeof name, "%.*slora_%c", length, weight, "AB"[k]);
        TALLY_TRY(tally_layout_add(trained, name, TALLY_WEIGHT, 2, shape[k].size));
    }
    return TALLY_OK;
}

static tally_status place_layer(tally_net *net, tally_layer *l, tally_layout *trained)
{
    const size_t first = trained->length;

    for (size_t i = l->first_tensor; i < l->first_tensor + l->tensors; i++) {
        tally_tensor *t = &net->layout->tensors[i];

        t->span = (tally_span){0};
        if (net->tuning->tensors[i].is_adapted) TALLY_TRY(add_adapter(net, i, trained));
        if (net_is_frozen(net, i)) continue;
        TALLY_TRY(tally_layout_add_like(trained, t));
        t->span = trained->tensors[trained->count - 1].span;
    }
    l->span = (tally_span){first, trained->length - first};
    return TALLY_OK;
}

tally_status tally_tuning_place(tally_net *net, tally_layout *trained)
{
    if (!net->tuning) return TALLY_OK;
    if (net->layout == trained) {
        net->all_weights = *trained;
        net->layout = &net->all_weights;
        *trained = (tally_layout){0};
    }
    tally_layout_close(trained);
    for (size_t i = 0; i < net->count; i++) {
        net->layers[i].layout = net->layout;
        if (net_holds_layer(net, i))
            TALLY_TRY(place_layer(net, &net->layers[i], trained));
    }
    net->layout->length = trained->length;
    return TALLY_OK;
}

/* ---- the values of a model that is not pretrained ---- */

/* Whether a layer of this stage shares a frozen tensor of layer `owner`. */
static bool is_copied(const tally_net *net, const tally_layer *owner)
{
    for (size_t i = net->before; i < net->count - net->after; i++) {
        const size_t shared = net->layers[i].shared;

        if (shared > owner->first_tensor &&
            shared <= owner->first_tensor + owner->tensors &&
            net_is_frozen(net, shared - 1))
            return true;
    }
    return false;
}

/* A layer initializes all its tensors at once, so a stage has all or none of them. */
static tally_status lay_out_layer(const tally_net *net, size_t i)
{
    const tally_layer *l = &net->layers[i];
    const bool is_read = net_holds_layer(net, i) || is_copied(net, l);
    tally_layout *whole = &net->tuning->whole;

    for (size_t k = l->first_tensor; k < l->first_tensor + l->tensors; k++) {
        TALLY_TRY(tally_layout_add_like(whole, &net->layout->tensors[k]));
        if (is_read) continue;
        whole->length -= whole->tensors[k].span.count;
        whole->tensors[k].span.count = 0;
    }
    return TALLY_OK;
}

static tally_status list_frozen(const tally_net *net, size_t first, size_t end)
{
    tally_tuning *t = net->tuning;

    for (size_t i = first; i < end; i++) {
        const tally_tensor *own = &t->whole.tensors[i];

        if (!net_is_frozen(net, i) || own->span.count == 0) continue;
        TALLY_TRY(tally_layout_add_like(&t->frozen, own));
        t->frozen.tensors[t->frozen.count - 1].span = own->span;
    }
    return TALLY_OK;
}

tally_status tally_tuning_lay_out(const tally_net *net)
{
    tally_tuning *t = net->tuning;

    if (!t || !t->in_memory) return TALLY_OK;
    const size_t first = net->layers[net->before].first_tensor;

    for (size_t i = 0; i < net->count; i++)
        TALLY_TRY(lay_out_layer(net, i));
    TALLY_TRY(list_frozen(net, first, t->whole.count));
    const size_t own = t->frozen.count;

    TALLY_TRY(list_frozen(net, 0, first));
    t->copies = t->frozen.count - own;
    return TALLY_OK;
}

/* Frozen tensors that are not quantized stay in the model's files. */
static tally_status use_files(const tally_net *net)
{
    TALLY_TRY(tally_tuning_quantize(net));
    for (size_t i = 0; i < net->layout->count; i++)
        tally_mapping_watch(net->tuning->tensors[i].frozen.at);
    return TALLY_OK;
}

tally_status tally_tuning_allocate(const tally_net *net)
{
    tally_tuning *t = net->tuning;

    if (!t) return TALLY_OK;
    if (!t->in_memory) return use_files(net);
    t->values = tally_allocate(t->whole.length, sizeof *t->values);
    if (!t->values)
        return TALLY_FAIL(MEMORY, "no memory for %zu weights", t->whole.length);
    for (size_t i = 0; i < t->whole.count; i++) {
        const tally_span s = t->whole.tensors[i].span;

        if (net_is_frozen(net, i) && s.count > 0)
            t->tensors[i].frozen.at = t->values + s.first;
    }
    return TALLY_OK;
}

/* ---- initial values ---- */

void tally_tuning_copy_trained(const tally_net *net, tally_real *w)
{
    const tally_tuning *t = net->tuning;

    for (size_t i = 0; i < t->whole.count; i++) {
        const tally_span to = net->layout->tensors[i].span;

        if (to.count > 0)
            memcpy(w + to.first, t->values + t->whole.tensors[i].span.first,
                   to.count * sizeof *w);
    }
}

/* Each layer is initialized as it would be without freezing. */
static tally_status init_whole(const tally_net *net, uint64_t seed)
{
    const tally_tuning *t = net->tuning;

    memset(t->values, 0, t->whole.length * sizeof *t->values);
    for (size_t i = 0, first = 0; i < net->count; i++) {
        tally_layer l = net->layers[i];

        l.layout = &t->whole;
        l.span = (tally_span){first, 0};
        for (size_t k = 0; k < l.tensors; k++)
            l.span.count += t->whole.tensors[l.first_tensor + k].span.count;
        first += l.span.count;
        if (l.ops->init && l.span.count > 0)
            TALLY_TRY(l.ops->init(&l, seed, t->values));
    }
    return TALLY_OK;
}

tally_status tally_tuning_init(const tally_net *net, uint64_t seed, tally_real *w)
{
    const tally_tuning *t = net->tuning;

    if (t->values) {
        TALLY_TRY(init_whole(net, seed));
        tally_tuning_copy_trained(net, w);
    }
    for (size_t i = net->before; i < net->count - net->after; i++) {
        const tally_layer *l = &net->layers[i];

        for (size_t k = l->first_tensor; k < l->first_tensor + l->tensors; k++) {
            const size_t in = fan_in(&net->layout->tensors[k]);

            if (t->tensors[k].is_adapted)
                tally_init_uniform(seed, k, 1 / sqrt((double)in), t->low_rank.rank * in,
                                   w + t->tensors[k].a);
        }
    }
    return TALLY_OK;
}

void tally_tuning_close(tally_tuning *t)
{
    if (!t) return;
    if (t->adapter) tally_options_close(&t->adapter->about, t->options);
    tally_layout_close(&t->whole);
    tally_layout_close(&t->frozen);
    free(t->values);
    free(t->quantized);
    free(t->tensors);
    free(t);
}
