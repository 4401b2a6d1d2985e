/* modules.c — lists the tensors of an architecture, by building its network without weights.
 *
 *     attention1.q_proj.weight    model.layers.0.self_attn.q_proj.weight    blk.0.attn_q.weight
 *     attention1.out_bias         transformer.h.0.attn.c_proj.bias          blk.0.attn_output.bias
 *
 * Each weight or gain that a part adds is its next module, and a bias belongs to the module
 * before it. */

#include "base/allocation.h"
#include "model/net.h"
#include "model/pretrained/pretrained.h"

#include <assert.h>
#include <stdio.h>

static tally_tensor_place place_of(const tally_architecture *a, const tally_stack *s,
                                   const tally_decoder_part *part)
{
    if (s->in_block) return TALLY_IN_BLOCK;
    if (part == tally_architecture_head(a)) return TALLY_IN_HEAD;
    return s->block ? TALLY_AFTER_BLOCKS : TALLY_BEFORE_BLOCKS;
}

static void set_names(const tally_architecture *a, const tally_stack *s,
                      const tally_module *m, tally_pretrained_tensor *t)
{
    const char *suffix = t->kind == TALLY_BIAS ? "bias" : "weight";
    char block[TALLY_NAME_MOST] = "", gguf_block[16] = "";

    if (s->in_block) {
        snprintf(block, sizeof block, "%.40s.%u.", a->blocks, (unsigned)s->block);
        snprintf(gguf_block, sizeof gguf_block, "blk.%u.", (unsigned)s->block);
    }
    snprintf(t->published, sizeof t->published, "%s%.56s.%s", block, m->published,
             suffix);
    if (m->gguf)
        snprintf(t->gguf, sizeof t->gguf, "%s%.40s.%s", gguf_block, m->gguf, suffix);
}

static tally_status list_part(void *pretrained, const tally_stack *s,
                              const tally_decoder_part *part, size_t first)
{
    tally_pretrained *p = pretrained;
    const tally_architecture *a = p->config.architecture;
    const tally_layout *layout = s->net->layout;
    size_t modules = 0;

    TALLY_TRY(tally_array_reserve(&p->tensors, &p->capacity,
                                  p->count + layout->count - first,
                                  sizeof *p->tensors));
    for (size_t i = first; i < layout->count; i++) {
        const tally_tensor *own = &layout->tensors[i];
        tally_pretrained_tensor *t = &p->tensors[p->count++];

        modules += own->kind != TALLY_BIAS;
        assert(own->dimensions <= 2 && modules >= 1 &&
               modules <= TALLY_PART_MAX_MODULES &&
               part->modules[modules - 1].published);
        *t = (tally_pretrained_tensor){
            .place = place_of(a, s, part),
            .kind = own->kind,
            .dimensions = own->dimensions,
            .shape = {own->shape[0], own->dimensions == 2 ? own->shape[1] : 0},
            .transposed = a->transposed && s->in_block && own->dimensions == 2
        };
        snprintf(t->name, sizeof t->name, "%s", own->name);
        set_names(a, s, &part->modules[modules - 1], t);
    }
    return TALLY_OK;
}

static tally_status list_decoder(tally_pretrained *p)
{
    tally_layout layout = {0}, kept = {0};
    tally_net net = {&layout, &kept, .samples = tally_rows_of(1, &(size_t){1})};
    tally_status status =
        tally_decoder_build(&p->config.decoder, &p->config.architecture->parts, &net,
                            (tally_part_listener){list_part, p});

    if (!status) p->layers_hash = tally_layers_hash(net.layers, net.count);
    tally_net_close(&net);
    tally_layout_close(&layout);
    tally_layout_close(&kept);
    return status;
}

tally_status tally_pretrained_list(tally_pretrained *p)
{
    TALLY_TRY(tally_pretrained_classifies(p) ? tally_classifier_list(p)
                                             : list_decoder(p));
    return p->files.file_count ? tally_pretrained_bind(p) : TALLY_OK;
}

tally_status tally_pretrained_untie(tally_pretrained *p, tally_net *net)
{
    const tally_decoder_part *head = tally_architecture_head(p->config.architecture);
    tally_stack s = {net->decoder, net, .block = net->decoder->layers};
    const size_t first = net->layout->count;

    tally_layer_close(&net->layers[--net->count]);
    p->config.decoder.tied = net->decoder->tied = false;
    TALLY_TRY(head->add(&s));
    TALLY_TRY(list_part(p, &s, head, first));
    p->tensors[p->count - 1].values = p->tensors[0].values;
    p->is_untied = true;
    return TALLY_OK;
}
