/* modules.c — lists the tensors of a classifier, by building its network without weights.
 *
 *     linear3.bias         bert.encoder.layer.1.intermediate.dense.bias
 *     batch_norm1.mean     bn1.running_mean */

#include "base/allocation.h"
#include "model/net.h"
#include "model/pretrained/pretrained.h"

#include <assert.h>
#include <stdio.h>
#include <string.h>

/* module: the start of a word. */
static tally_status add(const tally_builder *k, const tally_tensor *own,
                        const char *module, const char *suffix)
{
    tally_pretrained *p = k->context;
    const bool is_parameter = *module == '=';

    TALLY_TRY(tally_array_reserve(&p->tensors, &p->capacity, p->count + 1,
                                  sizeof *p->tensors));
    tally_pretrained_tensor *t = &p->tensors[p->count++];

    *t = (tally_pretrained_tensor){
        .place = k->place,
        .kind = own->kind,
        .dimensions = own->dimensions,
        .leading_axes = is_parameter ? 3 - own->dimensions : 0,
        .is_buffer = strncmp(suffix, ".running", strlen(".running")) == 0};
    memcpy(t->shape, own->shape, own->dimensions * sizeof *t->shape);
    module += is_parameter;
    snprintf(t->name, sizeof t->name, "%s", own->name);
    snprintf(t->published, sizeof t->published, "%s%.*s%s", k->scope,
             (int)strcspn(module, " "), module, is_parameter ? "" : suffix);
    return TALLY_OK;
}

static tally_status list_layer(const tally_builder *k, const char *module)
{
    const tally_layer *l = &k->net->layers[k->net->count - 1];

    for (size_t i = 0; i < l->tensors; i++) {
        const tally_tensor *own = &l->layout->tensors[l->first_tensor + i];

        if (i > 0 && own->kind != TALLY_BIAS) module += strcspn(module, " ") + 1;
        assert(*module);
        TALLY_TRY(add(k, own, module, own->kind == TALLY_BIAS ? ".bias" : ".weight"));
    }
    for (size_t i = 0; i < l->buffers; i++)
        TALLY_TRY(add(k, &l->kept->tensors[l->first_buffer + i], module,
                      i ? ".running_var" : ".running_mean"));
    return TALLY_OK;
}

/* Before its first layer, a network for the model's own input. */
static tally_net empty_net(const tally_pretrained_config *c, tally_layout *layout,
                           tally_layout *kept)
{
    const tally_backbone *b = &c->backbone;
    const size_t side = b->image_size ? b->image_size : 224;
    tally_net net = {layout, kept,
                     .samples = tally_rows_of(3, (size_t[]){side, side, b->channels})};

    if (c->architecture->task == TALLY_CLASSIFIES_IMAGES) return net;
    net.samples = tally_rows_of(1, &(size_t){1});
    net.packed_length = net.longest = b->context;
    net.has_example_labels = true;
    return net;
}

/* Dropout and the head are the run's choice, so they do not count in the hash of the layers. */
tally_status tally_classifier_list(tally_pretrained *p)
{
    tally_layout layout = {0}, kept = {0};
    tally_net net = empty_net(&p->config, &layout, &kept);
    tally_builder k = {p->config.backbone, &net, .syncs = true, .added = list_layer,
                       .context = p};

    k.b.dropout = k.b.head_dropout = 0;
    if (k.b.classes == 0) k.b.classes = 1;
    p->config.architecture->build(&k);
    if (!k.status) p->layers_hash = tally_layers_hash(net.layers, k.head);
    tally_net_close(&net);
    tally_layout_close(&layout);
    tally_layout_close(&kept);
    return k.status;
}
