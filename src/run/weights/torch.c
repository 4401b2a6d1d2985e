/* torch.c — the tensors of a network as PyTorch names and shapes them.
 *
 *     Tally                    PyTorch
 *     batch_norm1.gain         batch_norm1.weight             nn.BatchNorm2d
 *     batch_norm1.mean         batch_norm1.running_mean
 *     attention1.weight        attention1.in_proj_weight      nn.MultiheadAttention
 *     weight_norm1.direction   weight_norm1.weight_v          nn.utils.weight_norm
 *
 * So a module whose parts are named like the layers loads them.  A name depends only on the
 * names of the layer's tensors, not on the kind of layer, and any other name is kept: a new
 * layer needs no entry.  torch_order.c has the order of the values. */

#include "run/weights/torch.h"

#include "model/net.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* ---- names ---- */

static const struct {
    const char *ours, *theirs;
    const char *sibling; /* another tensor that the layer must have; NULL: none */
    bool is_column;      /* PyTorch stores the vector as a matrix of one column */
} suffixes[] = {
    {"weight",           "in_proj_weight", "out_weight"},
    {"bias",                  "in_proj_bias",                             "out_weight"},
    {"out_weight",      "out_proj.weight"},
    {"out_bias","out_proj.bias"                  },
    {"places",        "places.weight"     },
    {"direction","weight_v",       "length"},
    {"length",             "weight_g",               "direction", true},
    {"gain",           "weight"    },
    {"mean",              "running_mean"                             },
    {"variance","running_var"           },
};

/* Whether the layer, the first n characters of `name`, has a tensor with that suffix. */
static bool has_tensor(const tally_checkpoint *what, const char *name, size_t n,
                       const char *suffix)
{
    const tally_layout *const layouts[] = {what->layout, what->kept};

    for (size_t k = 0; k < 2; k++)
        for (size_t i = 0; layouts[k] && i < layouts[k]->count; i++) {
            const char *other = layouts[k]->tensors[i].name;

            if (strncmp(other, name, n) == 0 && strcmp(other + n, suffix) == 0)
                return true;
        }
    return false;
}

/* A tensor keeps its name if another one has the new name already. */
static void set_name(const tally_checkpoint *what, tally_torch_tensor *t)
{
    const char *own = t->own->name, *dot = strrchr(own, '.');
    const size_t n = dot ? (size_t)(dot + 1 - own) : 0;

    snprintf(t->name, sizeof t->name, "%s", own);
    for (size_t i = 0; dot && i < sizeof suffixes / sizeof *suffixes; i++) {
        if (strcmp(own + n, suffixes[i].ours) != 0 ||
            (suffixes[i].sibling && !has_tensor(what, own, n, suffixes[i].sibling)) ||
            has_tensor(what, own, n, suffixes[i].theirs))
            continue;
        snprintf(t->name + n, sizeof t->name - n, "%s", suffixes[i].theirs);
        if (suffixes[i].is_column && t->dimensions == 1) t->shape[t->dimensions++] = 1;
    }
}

/* ---- all of them ---- */

static void add(const tally_checkpoint *what, tally_torch_tensor *to,
                const tally_layout *layout, tally_real *v)
{
    for (size_t i = 0; i < layout->count; i++) {
        const tally_tensor *own = &layout->tensors[i];

        to[i] = (tally_torch_tensor){.own = own,
                                     .at = v ? v + own->span.first : NULL,
                                     .dimensions = own->dimensions};
        memcpy(to[i].shape, own->shape, sizeof to[i].shape);
        set_name(what, &to[i]);
    }
}

tally_status tally_torch_open(tally_torch_model *m, const tally_checkpoint *what,
                              const tally_objective *net)
{
    *m = (tally_torch_model){.weights = what->layout->count};
    m->count = m->weights + (what->kept ? what->kept->count : 0);
    if (net->ops) m->layers = tally_net_layers(net, &m->layer_count);
    m->tensors = calloc(m->count + 1, sizeof *m->tensors);
    if (!m->tensors) return TALLY_FAIL(MEMORY, "no memory for %zu tensors", m->count);
    add(what, m->tensors, what->layout, what->w);
    if (what->kept) add(what, m->tensors + m->weights, what->kept, what->buffers);
    for (size_t i = 0; i < m->layer_count; i++) {
        size_t shared = m->layers[i].shared;

        if (shared > 0 && shared <= m->weights) m->tensors[shared - 1].tied = true;
    }
    return TALLY_OK;
}

void tally_torch_close(tally_torch_model *m)
{
    free(m->tensors);
    *m = (tally_torch_model){0};
}

tally_torch_tensor *tally_torch_tensor_of(const tally_torch_model *m,
                                          const tally_layer *l, size_t i)
{
    bool buffer = i >= l->tensors;
    size_t k = buffer ? l->first_buffer + i - l->tensors : l->first_tensor + i;
    const tally_tensor *own = &(buffer ? l->kept : l->layout)->tensors[k];

    if (buffer) k += m->weights;
    if (k >= m->count || strcmp(m->tensors[k].own->name, own->name) != 0) return NULL;
    return &m->tensors[k];
}
